import { isCut, useConnection } from "../../api/service";
import { useVoice } from "../../languages/voice";
import { Notice } from "../../ui/parts";

/** Says that the connection is lost, and how old the lines are. `asOf` is null if no stale lines are shown. */
export function Trouble({ asOf, failed }: { asOf: number | null; failed: boolean }) {
  const { say, moment } = useVoice();
  const broken = isCut(useConnection()) || failed;
  if (!broken && !asOf) return null;
  const title = say(!navigator.onLine ? "page.no_network" : broken ? "page.no_answer" : "page.loading");
  return (
    <div class="trouble" role="alert">
      <Notice kind={broken ? "warning" : "info"} title={title}>
        {asOf ? say("page.as_of", { time: moment(asOf) }) : say("page.retrying")}
      </Notice>
    </div>
  );
}
