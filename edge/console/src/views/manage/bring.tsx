// Imports a list of shops: choose a file, check the preview, then import it.
import { useEffect, useMemo, useState } from "preact/hooks";
import type { WorldMap } from "../../map/world";
import { count } from "../../ui/format";
import { Figure, Notice, Spinner } from "../../ui/parts";
import { send, type Imported, type Preview } from "./api";
import { Columns, type Reading } from "./columns";
import { Doubts } from "./doubts";
import { useDots } from "./onmap";
import { Button, counted, Failure, Head, useTask } from "./parts";
import { Understood } from "./understood";

const maxBytes = 64 << 20;

interface Props {
  map: WorldMap;
  file: File | null;
  /** There are no shops yet. */
  first: boolean;
  onFile: (file: File) => void;
  onImported: () => Promise<void>;
}

export function Bring({ map, file, first, onFile, onImported }: Props) {
  const choose = ({ currentTarget: input }: { currentTarget: HTMLInputElement }) => {
    if (input.files?.length) onFile(input.files[0]);
    input.value = ""; // so that the same file can be chosen again once it is mended
  };
  const chooser = (
    <label class={`button ${file ? "" : "primary"}`}>
      {file ? "Choose another file" : "Choose a file"}
      <input type="file" class="visually-hidden" onChange={choose} />
    </label>
  );
  return (
    <>
      <Head back={!first} title={file?.name ?? "Bring your list of shops"}>{file && chooser}</Head>
      {file ? (
        <Review key={file} map={map} file={file} onImported={onImported} />
      ) : (
        <div class="manage-drop">
          <b>Drop the file on this page</b>
          <p>Excel, CSV, JSON, GeoJSON or KML. Each shop needs a name, a latitude and a longitude.</p>
          {chooser}
          <p class="soft">You see what was understood before anything is saved.</p>
        </div>
      )}
    </>
  );
}

/** Copies the file, so that the import sends what the preview saw even if the file changes on disk. */
async function copyOf(file: File): Promise<Blob> {
  if (file.size > maxBytes) throw new Error("This page takes files of up to 64 MB. For more, use: shortline import");
  return new Blob([await file.arrayBuffer()]);
}

function queryOf({ sheet, columns }: Reading): string {
  const query = new URLSearchParams(Object.entries(columns).map(([field, column]) => ["map", `${field}=${column}`]));
  if (sheet) query.set("sheet", sheet);
  return query.toString();
}

/** The last preview stays while the next one loads or if it fails, so that a choice can be undone. */
function usePreview(copy: Promise<Blob>, query: string) {
  const [state, set] = useState<{ query?: string; preview?: Preview; error: Error | null }>({ error: null });
  useEffect(() => {
    let over = false;
    copy
      .then((body) => send<Preview>("POST", `/v1/stores:preview?${query}`, body))
      .then(
        (preview) => over || set({ query, preview, error: null }),
        (error: Error) => over || set((old) => ({ ...old, query, error })),
      );
    return () => void (over = true);
  }, [query]);
  return { ...state, loading: state.query !== query };
}

function Review({ map, file, onImported }: Pick<Props, "map" | "onImported"> & { file: File }) {
  const [copy] = useState(() => copyOf(file));
  const [reading, setReading] = useState<Reading>({ sheet: "", columns: {} });
  const [done, setDone] = useState<Imported | null>(null);
  const query = queryOf(reading);
  const { preview, error, loading } = usePreview(copy, query);
  const task = useTask();
  useDots(map, useMemo(() => preview?.rows.map((r) => ({ shop: r.store })) ?? [], [preview]), preview);

  const save = async () => {
    const answer = await send<Imported>("POST", `/v1/stores:import?${query}`, await copy);
    await onImported();
    setDone(answer);
  };
  if (done) return <Done {...done} />;
  const understood = preview && !preview.question && !error ? preview : null;
  const changes = understood ? understood.created + understood.updated : 0;
  return (
    <>
      <Failure title="This file cannot be read" error={error} />
      <Failure title="The import did not finish. It is safe to try again." error={task.error} />
      {preview?.question ? <Notice kind="warning" title="Which column is which?">{preview.question}</Notice> : null}
      {understood && (
        <>
          <Counts {...understood} />
          <Doubts preview={understood} reading={reading} onChange={setReading} />
          <div class="ask-row">
            <Button kind="primary" off={loading || task.busy || changes === 0} run={() => task.run(save)}>
              {changes === 0 ? "Nothing to import" : `Import ${counted(changes, "shop")}`}
            </Button>
            {task.busy ? <Spinner label="Importing" /> : !task.error && <span class="soft">Nothing is saved yet.</span>}
          </div>
        </>
      )}
      {loading ? <Spinner label="Reading the file" /> : null}
      {preview && <Columns preview={preview} reading={reading} onChange={setReading} />}
      {understood && <Understood preview={understood} />}
    </>
  );
}

function Counts({ created, updated, unchanged, rejected }: Imported) {
  return (
    <div class="figures manage-counts">
      <Figure value={count(created)} label="new" />
      <Figure value={count(updated)} label="changed" />
      <Figure value={count(unchanged)} label="the same" />
      <Figure value={count(rejected)} label="left out" />
    </div>
  );
}

function Done(answer: Imported) {
  return (
    <>
      <Counts {...answer} />
      <p role="status"><b>Your list is in.</b> Each shop now needs a poster for its door and a card for its till.</p>
      <div class="ask-row">
        <a class="button primary" href="#shops/posters">Print posters</a>
        <a class="button" href="#shops">See your shops</a>
      </div>
    </>
  );
}
