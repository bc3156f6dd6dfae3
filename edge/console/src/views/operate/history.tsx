// What happened: who was primary when, and every operation with its reason and its measured pause.
import { useState } from "preact/hooks";
import type { Cluster, HistoryEntry } from "../../api/types";
import { duration, moment } from "../../ui/format";
import { Shares } from "./progress";

/** Whether an epoch began with it. */
const begins = (e: HistoryEntry): boolean => ["switchover", "failover", "reinstate"].includes(e.event) && !!e.to;

/** An epoch: the period in which its region held the lease. */
interface Reign {
  region: string;
  epoch: number;
  from: number;
  to: number;
}

/** The primaries and their periods, oldest first, as far back as the history goes. */
function reigns(history: HistoryEntry[], cluster: Cluster): Reign[] {
  const oldest = history.at(-1);
  if (!oldest) return [];
  const now = Date.parse(cluster.at);
  const turns = history.filter(begins).reverse();
  const out: Reign[] = [
    { region: turns[0]?.from ?? cluster.primary, epoch: oldest.epoch, from: Date.parse(oldest.at), to: now },
  ];
  for (const t of turns) {
    const done = (step: string, otherwise: number) =>
      Date.parse(t.steps?.find((m) => m.step === step)?.at ?? "") || otherwise;
    const from = done("primary", Date.parse(t.at));
    out.at(-1)!.to = done("lease", from);
    out.push({ region: t.to!, epoch: t.epoch, from, to: now });
  }
  return out.filter((r) => r.to > r.from);
}

/**
 * A timeline for each region, with a bar where it was primary. The epoch's number is on the bar, or before it if the
 * bar is too short.
 */
export function Epochs({ history, cluster }: { history: HistoryEntry[]; cluster: Cluster }) {
  const all = reigns(history, cluster);
  if (all.length === 0) return null;
  const [begin, end] = [all[0].from, all.at(-1)!.to];
  const names = cluster.regions.filter((r) => r.role !== "witness").map((r) => r.name);
  const x = (t: number) => 84 + (216 * (t - begin)) / Math.max(1, end - begin);
  return (
    <section aria-label="Epochs">
      <h2>Epochs: who was primary</h2>
      <svg
        class="epochs"
        viewBox={`0 0 300 ${names.length * 18 + 14}`}
        role="img"
        aria-label={
          all.map((r) => `epoch ${r.epoch}: ${r.region} for ${duration((r.to - r.from) / 1000)}`).join(", then ")
        }
      >
        {names.map((name, i) => {
          let free = 84; // where the line has room for a number
          return (
            <g key={name}>
              <text x="0" y={i * 18 + 12}>
                {name}
              </text>
              <line x1="84" x2="300" y1={i * 18 + 9} y2={i * 18 + 9} />
              {all
                .filter((r) => r.region === name)
                .map((r) => {
                  const [left, width, room] = [
                    x(r.from), Math.max(1.5, x(r.to) - x(r.from)), 4 + 5.5 * String(r.epoch).length,
                  ];
                  const place = width >= room ? "on" : left - free >= room ? "before" : "";
                  free = left + width;
                  return (
                    <g key={r.epoch}>
                      <rect x={left} width={width} y={i * 18 + 3} height="12" rx="2">
                        <title>
                          Epoch {r.epoch}: {name} held the lease from {moment(new Date(r.from).toISOString())} to{" "}
                          {moment(new Date(r.to).toISOString())}
                        </title>
                      </rect>
                      {place ? (
                        <text class={place} x={place === "on" ? left + width / 2 : left - 2} y={i * 18 + 12}>
                          {r.epoch}
                        </text>
                      ) : null}
                    </g>
                  );
                })}
            </g>
          );
        })}
        <text x="84" y={names.length * 18 + 11}>
          {duration((end - begin) / 1000)} ago
        </text>
        <text x="300" y={names.length * 18 + 11} text-anchor="end">
          now
        </text>
      </svg>
      <p class="soft small">
        In each epoch one region holds the lease, the right to acknowledge writes, and renews it all the time.
        The next epoch's is given out once it has ended.
      </p>
    </section>
  );
}

const first = 12;

export function History({ entries }: { entries: HistoryEntry[] }) {
  const [all, setAll] = useState(false);
  if (entries.length === 0) return null;
  return (
    <section aria-label="History">
      <h2>What happened</h2>
      <ol class="history">
        {entries.slice(0, all ? undefined : first).map((e) => (
          <Entry key={e.n} entry={e} />
        ))}
      </ol>
      {entries.length > first && !all ? (
        <button type="button" class="button" onClick={() => setAll(true)}>
          Show all {entries.length}
        </button>
      ) : null}
    </section>
  );
}

function Entry({ entry: e }: { entry: HistoryEntry }) {
  const what = e.from && e.to ? `${e.event}: ${e.from} → ${e.to}`
    : e.region || e.to ? `${e.event}: ${e.region || e.to}`
    : e.event;
  return (
    <li class={e.event}>
      <div class="history-head">
        <b>{what}</b>
        {e.pause_ms ? (
          <span class="num">
            {e.pause_ms < 10_000 ? `${(e.pause_ms / 1000).toFixed(2)} s` : duration(e.pause_ms / 1000)} without writes
          </span>
        ) : null}
      </div>
      <p class="soft small">
        {moment(e.at)} · epoch {e.epoch} · {e.automatic ? "by itself" : e.by}
      </p>
      {e.why ? <p class="small">{e.why}</p> : null}
      {e.overridden?.length ? <p class="trouble small">overridden: {e.overridden.join(", ")}</p> : null}
      {e.evidence?.length ? (
        <details class="small">
          <summary>evidence</summary>
          <ul>
            {e.evidence.map((text, i) => (
              <li key={i}>{text}</li>
            ))}
          </ul>
        </details>
      ) : null}
      {e.steps?.length ? <Shares marks={e.steps} /> : null}
    </li>
  );
}
