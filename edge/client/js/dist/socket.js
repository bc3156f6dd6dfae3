// One WebSocket to a node.
import { bearer, request, withQuery } from "./http.js";
import { ShortlineProblem } from "./problem.js";
/** Milliseconds of silence: until an attempt to connect is given up, until a ping, and until an open socket is dead. */
const [unopened, idle, dead] = [10_000, 20_000, 45_000];
export function connect(server, key, on) {
    const protocols = key ? ["shortline", "key." + key] : ["shortline"];
    const socket = new WebSocket(server.replace(/^http/, "ws") + "/v1/live", protocols);
    let seen = Date.now();
    let opened = false;
    const close = () => {
        clearInterval(watch);
        socket.onopen = socket.onmessage = socket.onclose = null;
        socket.onerror = () => { }; // the ws package throws errors that nobody listens to
        socket.close(1000);
    };
    // It does not wait for the close event, which comes late on a dead network.
    const lose = (why, refused = false) => {
        close();
        on.lost(new Error(`the connection to ${server} is lost (${why})`), refused);
    };
    const watch = setInterval(() => {
        const silent = Date.now() - seen;
        if (silent >= (opened ? dead : unopened))
            lose("no answer");
        else if (silent >= idle)
            socket.send('{"op":"ping"}');
    }, 5_000);
    socket.onopen = () => {
        seen = Date.now();
        opened = true;
        for (const message of on.open())
            socket.send(JSON.stringify(message));
    };
    socket.onmessage = ({ data }) => {
        seen = Date.now();
        on.message(JSON.parse(data));
    };
    socket.onclose = ({ code, reason }) => lose(`${code} ${reason}`, !opened);
    socket.onerror = () => lose("1006", !opened); // Node.js sends no close event after a failed handshake
    return { server, close };
}
/** Finds out by plain requests why a handshake failed, because WebSocket does not tell. */
export async function refusal(server, key, follow, signal) {
    const ask = (method, path) => request(server + path, { method, headers: bearer(key), signal }, 3_000).then(() => undefined, (e) => (e instanceof ShortlineProblem ? e : undefined));
    const problem = await ask("GET", "/v1/live");
    // 426 says that the key is good. The event stream also checks the origin and the limits on connections.
    return problem?.status === 426 ? ask("HEAD", withQuery("/v1/live/sse", follow)) : problem;
}
