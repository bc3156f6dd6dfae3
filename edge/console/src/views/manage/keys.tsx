// A shop's till keys: make, renew, revoke.
import { useState } from "preact/hooks";
import { usePoll } from "../../api/service";
import { makeTillKeys, send, type NewTillKey, type Shop, type TillKey } from "./api";
import { Button, Failure, useTask } from "./parts";
import { PrintSetup } from "./setup";
import { TillCard, tillLink, usePrinter, type Setup } from "./sheets";

const date = (at: string) => new Date(at).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "short" });

export function Keys({ shop, now }: { shop: Shop; now: number }) {
  const list = usePoll<{ keys: TillKey[] }>(`/v1/till-keys?store=${shop.id}`, 60);
  const [made, setMade] = useState<NewTillKey | null>(null);
  const task = useTask();
  const change = (act: () => Promise<void>) => task.run(() => act().finally(list.again));

  const make = async () => setMade((await makeTillKeys([shop]))[0]);
  const renew = async ({ id }: TillKey) => {
    if (!confirm("Renew this key? The old card works for one more day. Its tills must scan the new one.")) return;
    setMade(await send<NewTillKey>("POST", `/v1/till-keys/${id}/rotate`, { overlap_s: 86_400 }));
  };
  const revoke = async ({ id }: TillKey) => {
    if (!confirm("Revoke this key? Its tills stop reporting at once.")) return;
    await send("DELETE", `/v1/till-keys/${id}`);
    if (made?.id === id) setMade(null);
  };
  const valid = list.value?.keys.filter((k) => !k.revoked_at && !(k.expires_at && Date.parse(k.expires_at) <= now));
  return (
    <section aria-label="Till keys">
      <div class="manage-head">
        <h2>Till keys</h2>
        <Button off={task.busy} run={() => change(make)}>Make a key</Button>
      </div>
      <Failure title="That did not work" error={task.error ?? list.error} />
      {valid?.length === 0 ? <p class="soft">This shop has no valid key. A till needs one to report.</p> : null}
      <ul class="manage-keys">
        {valid?.map((k) => (
          <li key={k.id} class="ask-row">
            <p>
              {k.name} <code>{k.id}</code>
              <small class="soft">
                made {date(k.created_at)} · {k.last_used_at ? `used around ${date(k.last_used_at)}` : "no use noted"}
                {k.expires_at ? <b class="manage-warn"> · ends {date(k.expires_at)}</b> : null}
              </small>
            </p>
            {/* The successor of an expiring key would expire too. */}
            {k.expires_at ? null : <Button off={task.busy} run={() => change(() => renew(k))}>Renew</Button>}
            <Button off={task.busy} run={() => change(() => revoke(k))}>Revoke</Button>
          </li>
        ))}
      </ul>
      {made ? (
        <PrintSetup key={made.id}>{(setup) => <NewCard shop={shop} made={made} setup={setup} />}</PrintSetup>
      ) : null}
    </section>
  );
}

function NewCard({ shop, made, setup }: { shop: Shop; made: NewTillKey; setup: Setup }) {
  const print = usePrinter(setup);
  const card = () => <TillCard shop={shop} made={made} setup={setup} />;
  return (
    <>
      <p role="status">Scan or print this card now. It cannot be shown again once you leave this shop.</p>
      <div class="manage-sample">{card()}</div>
      <div class="ask-row">
        <Button kind="primary" run={() => print([card()])}>Print the card</Button>
        <a href={tillLink(setup, shop, made)} target="_blank">Open the till here</a>
      </div>
    </>
  );
}
