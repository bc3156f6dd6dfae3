// The rows of the table, and how they are filtered and sorted.
import type { Lines, Shop } from "./api";

/** Times are in seconds; null means not known. */
export interface Row {
  shop: Shop;
  open: boolean | null;
  /** Also null if only the usual wait is known, because comparing that with itself would look like good news. */
  wait: number | null;
  /** The wait rests on a report that has begun to fade. */
  estimated: boolean;
  usual: number | null;
  reportedAt: number | null;
  /** Since the last report, by the node's clock; Infinity without one. */
  silence: number;
}

/** Keeps the order of the shops. A shop without a line has been deleted. */
export function rowsOf(shops: Shop[], lines: Lines): Row[] {
  const index = new Map(lines.ids.map((id, i) => [id, i]));
  const now = Date.parse(lines.now) / 1000;
  return shops.flatMap((shop) => {
    const i = index.get(shop.id);
    if (i === undefined) return [];
    const reportedAt = lines.reported_at[i];
    const silence = reportedAt === null ? Infinity : Math.max(0, now - reportedAt);
    const wait = lines.basis[i] === "usual" ? null : lines.wait_s[i];
    const estimated = lines.basis[i] !== "report" || silence > 300;
    return { shop, open: lines.open[i], wait, estimated, usual: lines.usual_wait_s[i], reportedAt, silence };
  });
}

/** A closed shop has nothing to report. */
export const isSilent = (r: Row): boolean => r.open !== false && r.silence >= 3600;
export const isLong = (r: Row): boolean => r.wait !== null && r.wait > 600;
export const overUsual = (r: Row): number | null => (r.wait === null || r.usual === null ? null : r.wait - r.usual);

export const noFilter = { text: "", brand: "", tag: "", city: "", silent: false, long: false };
export type Filter = typeof noFilter;

export function filtered(rows: Row[], f: Filter): Row[] {
  const [text, city] = [f.text, f.city].map((s) => s.trim().toLowerCase());
  const cityOf = (r: Row) => r.shop.address?.city?.toLowerCase() ?? "";
  const whole = city !== "" && rows.some((r) => cityOf(r) === city); // "York" does not mean "New York"
  return rows.filter(
    (r) =>
      (!f.silent || isSilent(r)) &&
      (!f.long || isLong(r)) &&
      (!f.brand || r.shop.brand === f.brand) &&
      (!f.tag || r.shop.tags?.includes(f.tag)) &&
      (!city || (whole ? cityOf(r) === city : cityOf(r).includes(city))) &&
      (!text || `${r.shop.name} ${r.shop.id} ${r.shop.address?.street ?? ""}`.toLowerCase().includes(text)),
  );
}

export const alphabet = new Intl.Collator(undefined, { numeric: true }).compare;

const sortKeys = {
  name: (_, place) => place, // rows come in this order
  brand: (r) => r.shop.brand ?? null,
  city: (r) => r.shop.address?.city ?? null,
  wait: (r) => r.wait,
  usual: (r) => r.usual,
  over: overUsual,
  silence: (r) => r.silence,
  open: (r) => (r.open === null ? null : Number(r.open)),
} satisfies Record<string, (r: Row, place: number) => string | number | null>;

export interface Order {
  by: keyof typeof sortKeys;
  descending: boolean;
}

/** What is not known comes last in both directions. Ties stay in the order of their names. */
export function sorted(rows: Row[], { by, descending }: Order): Row[] {
  return rows
    .map((row, place) => ({ row, key: sortKeys[by](row, place) }))
    .sort(({ key: a }, { key: b }) => {
      if (a === b) return 0;
      if (a === null || b === null) return a === null ? 1 : -1;
      return (typeof a === "string" ? alphabet(a, String(b)) : a - Number(b)) * (descending ? -1 : 1);
    })
    .map(({ row }) => row);
}
