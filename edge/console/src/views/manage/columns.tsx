// Shows which column each field is read from, and lets the manager choose another.
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Preview } from "./api";
import { labelOf } from "./fields";

/** What the manager has said about a file. An empty column leaves the field out. */
export interface Reading {
  sheet: string;
  columns: Record<string, string>;
}

export interface ReadingProps {
  preview: Preview;
  reading: Reading;
  onChange: (reading: Reading) => void;
}

export function Columns({ preview, reading, onChange }: ReadingProps) {
  const { mapping, ignored, question } = preview;
  const details = useRef<HTMLDetailsElement>(null);
  useLayoutEffect(() => {
    if (question) details.current!.open = true;
  }, [question]);
  const sheets = useRef<string[]>([]); // a question lists no sheets, so keep them for going back
  sheets.current = preview.sheets ?? sheets.current;

  const columns = [...new Set([...(preview.columns ?? ignored), ...Object.values(mapping)])].filter(Boolean);
  const choose = (field: string, column: string) =>
    onChange({ ...reading, columns: { ...reading.columns, [field]: column } });
  return (
    <details ref={details} hidden={columns.length === 0}>
      <summary>Choose the columns</summary>
      <div class="manage-fields">
        {sheets.current.length > 1 ? (
          <label>
            Sheet
            <select
              value={reading.sheet || sheets.current[0]}
              onChange={(e) => onChange({ sheet: e.currentTarget.value, columns: {} })}
            >
              {sheets.current.map((s) => <option key={s} value={s}>{s}</option>)}
            </select>
          </label>
        ) : null}
        {preview.fields.map((field) => (
          <label key={field}>
            {labelOf(field)}
            <select
              value={reading.columns[field] ?? mapping[field] ?? ""}
              onChange={(e) => choose(field, e.currentTarget.value)}
            >
              <option value="">{question && !(field in reading.columns) ? "(automatic)" : "(none)"}</option>
              {columns.map((c) => <option key={c} value={c}>{c}</option>)}
            </select>
          </label>
        ))}
      </div>
    </details>
  );
}
