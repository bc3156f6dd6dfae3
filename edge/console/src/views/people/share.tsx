import { useState } from "preact/hooks";
import { service } from "../../api/service";
import { useVoice } from "../../languages/voice";

/** Hands a link to the device's share sheet, else to the clipboard. Plain http has neither, so the link is shown. */
export function Share({ title, path }: { title: string; path: string }) {
  const { say } = useVoice();
  const [state, set] = useState<"" | "copied" | "shown">("");
  const url = `${service.server}/${path}`;
  const share = async () => {
    try {
      if (navigator.share) return await navigator.share({ title, url });
      await navigator.clipboard.writeText(url);
      set("copied");
    } catch (e) {
      if ((e as Error).name !== "AbortError") set("shown");
    }
  };
  return (
    <>
      <button type="button" class="button share" aria-live="polite" onClick={share}>
        {say(state === "copied" ? "share.copied" : "share.label")}
      </button>
      {state === "shown" && (
        <label class="share-link small">
          {say("share.copy")}
          <input readOnly value={url} onFocus={(e) => e.currentTarget.select()} />
        </label>
      )}
    </>
  );
}
