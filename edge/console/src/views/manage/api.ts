// The calls that only managers make, and their answers.
import { service, ShortlineProblem } from "../../api/service";
import type { Store } from "../../api/types";

/** A store as it is listed and saved. */
export type Shop = Omit<Store, "open" | "opens_at" | "closes_at"> & {
  timezone_derived?: boolean;
  service_learned?: boolean;
};

export interface ShopPage {
  stores: Shop[];
  next_cursor: string | null;
  next_changed_since: string;
}

export interface Lines {
  now: string;
  as_of: string;
  complete: boolean;
  ids: string[];
  open: (boolean | null)[];
  wait_s: (number | null)[];
  basis: ("report" | "report_and_usual" | "usual" | "")[];
  usual_wait_s: (number | null)[];
  reported_at: (number | null)[];
}

export interface Days {
  timezone: string;
  hours: { at: string; mean_wait_s: number | null; max_wait_s: number | null; usual_wait_s: number | null }[];
}

export interface Fault {
  field: string;
  detail: string;
}

export interface Imported {
  created: number;
  updated: number;
  unchanged: number;
  rejected: number;
  errors: { line: number; errors: Fault[] }[];
  noted: number;
  notes: { line: number; notes: Fault[] }[];
  findings: { kind: string; count: number; text: string; remedy: string; rows: { line: number }[] }[];
  ignored: string[];
  id_from?: string[];
}

export interface Preview extends Imported {
  question?: string;
  fields: string[];
  columns?: string[];
  mapping: Record<string, string>;
  sheets?: string[];
  rows: { line: number; store: Shop; status: "new" | "changed" | "unchanged"; loses?: string[] }[];
}

export interface TillKey {
  id: string;
  name: string;
  created_at: string;
  revoked_at?: string;
  expires_at?: string;
  last_used_at?: string;
}

/** A key that was just made. The service never shows its secret again. */
export type NewTillKey = TillKey & { key: string };

export const shopPath = (id: string): string => `/v1/stores/${encodeURIComponent(id)}`;

/** Sends a file or JSON to the region that answered last. It tries once: a retry could make a second key. */
export async function send<T>(method: string, path: string, body?: object): Promise<T> {
  const file = body instanceof Blob;
  const response = await fetch((service.from || service.server) + path, {
    method,
    headers: {
      Authorization: `Bearer ${service.key}`, "Content-Type": `application/${file ? "octet-stream" : "json"}`,
    },
    body: file ? body : JSON.stringify(body),
    signal: AbortSignal.timeout(file ? 600_000 : 60_000),
  }).catch(() => {
    throw new Error("The service did not answer. Check the connection and try again.");
  });
  if (!response.ok) throw new ShortlineProblem(await response.json().catch(() => null), response.status);
  service.token = response.headers.get("Shortline-Token") ?? service.token; // later reads show this write
  return response.status === 204 ? (undefined as T) : response.json();
}

export async function makeTillKeys(shops: Shop[]): Promise<NewTillKey[]> {
  return (await send<{ keys: NewTillKey[] }>("POST", "/v1/till-keys", { stores: shops.map((s) => s.id) })).keys;
}
