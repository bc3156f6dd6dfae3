// Sends the forms of /docs to the node that served the page. `make generators` checks the types.

/** How many characters of an answer are shown. */
const maxShown = 200_000;

/** @typedef {{ url: URL, method: string, headers: Record<string, string>, body?: string, key: string }} Call */
/** @typedef {{ status(text: string): void, add(text: string): void }} View */

/** @type {(form: HTMLFormElement) => Call} */
function callOf(form) {
  let { path = "", method = "" } = form.dataset;
  let key = "";
  const query = new URLSearchParams();
  const body = form.querySelector("textarea");
  /** @type {Record<string, string>} */
  const headers = body?.dataset.type ? { "Content-Type": body.dataset.type } : {};
  for (const input of form.querySelectorAll("input")) {
    const { name, dataset } = input;
    const value = input.value.trim();
    if (dataset.in === "path") path = path.replace(`{${name}}`, encodeURIComponent(value));
    else if (value === "") continue;
    else if (input.type === "password") key = value;
    else if (dataset.in === "header") headers[name] = value;
    else for (const one of "list" in dataset ? value.split(",") : [value]) query.append(name, one.trim());
  }
  const url = new URL(`.${path}`, location.href);
  url.search = query.toString();
  return { url, method, headers, body: body?.value, key };
}

/** The call as a line for a shell, without the key itself. @type {(call: Call) => string} */
function curl({ url, method, headers, body, key }) {
  const quote = (/** @type {string} */ text) => `'${text.replaceAll("'", `'\\''`)}'`;
  const words = [method === "GET" ? "curl" : `curl -X ${method}`, quote(url.href)];
  if (key) words.push('-H "Authorization: Bearer $KEY"');
  for (const [name, value] of Object.entries(headers)) words.push("-H", quote(`${name}: ${value}`));
  if (body) words.push("--data-raw", quote(body));
  return words.join(" ");
}

/** @type {(call: Call, view: View, signal: AbortSignal) => Promise<void>} */
async function request({ url, method, headers, body, key }, view, signal) {
  if (key) headers = { ...headers, Authorization: `Bearer ${key}` };
  const answer = await fetch(url, { method, headers, body, signal, cache: "no-store" });
  view.status(`${answer.status} ${answer.statusText}`);
  for (const name of ["Shortline-Region", "Shortline-Token", "ETag", "Retry-After", "Idempotent-Replayed"]) {
    if (answer.headers.has(name)) view.add(`${name}: ${answer.headers.get(name)}\n`);
  }
  view.add("\n");
  if (answer.headers.get("Content-Type")?.includes("json")) {
    view.add(JSON.stringify(await answer.json(), null, 2));
  } else if (answer.body) {
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let part = await reader.read(); !part.done; part = await reader.read()) view.add(part.value);
  }
}

/** @type {(call: Call, view: View, signal: AbortSignal) => Promise<void>} */
function follow({ url, body = "", key }, view, signal) {
  const socket = new WebSocket(url.href.replace(/^http/, "ws"), key ? ["shortline", `key.${key}`] : []);
  socket.onopen = () => {
    view.status("Connected");
    socket.send(body);
  };
  socket.onmessage = ({ data }) => view.add(`${data}\n\n`);
  signal.onabort = () => socket.close();
  return new Promise((_, reject) => {
    socket.onclose = ({ code, reason }) => reject(`closed with ${code}. ${reason || "Does this node need a key?"}`);
  });
}

/** @type {(form: HTMLFormElement) => void} */
function connect(form) {
  const [button, command, status, answer] = ["button", ".command", "[role=status]", ".answer"].map(
    (selector) => /** @type {HTMLElement} */ (form.querySelector(selector)),
  );
  const socket = form.querySelector("[data-socket]") !== null;
  const reads = form.dataset.method === "GET"; // a write cannot be called back
  /** @type {AbortController | undefined} */
  let running;
  /** @type {View} */
  const view = {
    status: (text) => (status.textContent = text),
    add(text) {
      const all = answer.textContent + text;
      answer.hidden = false;
      answer.textContent = all.length > maxShown ? `${all.slice(0, maxShown)}\n… The rest is not shown.` : all;
      if (all.length > maxShown) running?.abort();
    },
  };
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (running) return reads && running.abort();
    const { signal } = (running = new AbortController());
    if (reads) button.textContent = "Stop";
    answer.textContent = "";
    view.status("Sending…");
    try {
      const call = callOf(form);
      if (!socket) command.textContent = curl(call);
      status.scrollIntoView({ block: "nearest" });
      if ("steerable" in form.dataset) call.url.searchParams.set("steered", "docs"); // the page may ask no other host
      await (socket ? follow : request)(call, view, signal);
    } catch (error) {
      view.status(signal.aborted ? "Stopped" : `The call failed: ${error}`);
    }
    running = undefined;
    button.textContent = "Send";
  });
}

/** Puts a store of this node into the forms that only read, so that they find something. */
async function suggestStore() {
  const answer = await fetch("v1/stores?limit=1&steered=docs");
  /** @type {{ id: string, name: string, lat: number, lng: number } | undefined} */
  const store = (await answer.json()).stores?.[0];
  if (!store) return;
  /** @type {Record<string, string>} */
  const values = { q: store.name, lat: `${store.lat}`, lng: `${store.lng}` };
  /** @type {NodeListOf<HTMLInputElement | HTMLTextAreaElement>} */
  const fields = document.querySelectorAll("[data-method=GET] :is(input, textarea)");
  for (const field of fields) {
    const { name, value, defaultValue } = field;
    if (value === "" || value !== defaultValue || field === document.activeElement) continue;
    field.value = values[name] ?? value.replace("example-cafe", store.id);
  }
}

function openTarget() {
  document.getElementById(location.hash.slice(1))?.closest("details")?.setAttribute("open", "");
}

// The key is typed once for all forms. It is stored nowhere.
const keys = [...document.querySelectorAll("input")].filter((input) => input.type === "password");
for (const key of keys) key.oninput = () => keys.forEach((other) => (other.value = key.value));

// Behind a proxy that does not tell the node its address, only the browser knows it.
const first = /** @type {HTMLElement} */ (document.querySelector("header pre"));
first.textContent = first.innerText.replace(/http.*\/v1\//, () => new URL("v1/", location.href).href);

for (const form of document.forms) connect(form);
addEventListener("hashchange", openTarget);
openTarget();
suggestStore().catch(() => {}); // then the examples stay
