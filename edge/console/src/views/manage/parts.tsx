// Small parts that the screens of this view share.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ShortlineProblem } from "../../api/service";
import { count } from "../../ui/format";
import { Notice } from "../../ui/parts";
import type { Fault } from "./api";
import { labelOf } from "./fields";

/** "1 shop", "2,000 shops". */
export const counted = (n: number, noun: string): string => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

export const faultsText = (faults: Fault[]): string => faults.map((f) => `${labelOf(f.field)}: ${f.detail}`).join("; ");

/** The top of a screen. It takes the focus, so that keyboards and screen readers start here. */
export function Head({ title, back, children }: { title: string; back?: boolean; children?: ComponentChildren }) {
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => heading.current?.focus(), []);
  return (
    <div class="manage-head">
      {back ? <a class="manage-back" href="#shops">← All shops</a> : null}
      <h1 ref={heading} tabIndex={-1}>{title}</h1>
      {children}
    </div>
  );
}

/** A button that keeps the focus while it is disabled. */
export function Button(props: { run: () => unknown; kind?: "primary"; off?: boolean; children: ComponentChildren }) {
  const { run, kind = "", off, children } = props;
  return (
    <button type="button" class={`button ${kind}`} aria-disabled={off} onClick={() => off || run()}>
      {children}
    </button>
  );
}

export function Failure({ title, error }: { title: string; error: Error | null }) {
  if (!error) return null;
  const faults = error instanceof ShortlineProblem && error.status === 422 ? faultsText(error.errors) : "";
  return <Notice kind="error" title={title}>{faults || error.message}</Notice>;
}

/** Runs one task at a time, and keeps its error. */
export function useTask(): { busy: boolean; error: Error | null; run: (task: () => Promise<unknown>) => void } {
  const [state, set] = useState({ busy: false, error: null as Error | null });
  const run = (task: () => Promise<unknown>) => {
    if (state.busy) return;
    set({ busy: true, error: null });
    task().then(() => set({ busy: false, error: null }), (error: Error) => set({ busy: false, error }));
  };
  return { ...state, run };
}

/** Returns one page of items, and the buttons that turn it. A page past the end is the last one. */
export function paged<T>(items: T[], wanted: number, turn: (page: number) => void, size = 50) {
  const last = Math.max(0, Math.ceil(items.length / size) - 1);
  const page = Math.min(wanted, last);
  const shown = items.slice(page * size, (page + 1) * size);
  const pager = last > 0 && (
    <nav class="ask-row manage-pager" aria-label="Pages">
      <span class="soft num" aria-live="polite">
        {count(page * size + 1)}–{count(page * size + shown.length)} of {count(items.length)}
      </span>
      <Button off={page === 0} run={() => turn(page - 1)}>Previous</Button>
      <Button off={page === last} run={() => turn(page + 1)}>Next</Button>
    </nav>
  );
  return { shown, pager };
}
