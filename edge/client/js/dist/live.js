import { ShortlineProblem } from "./problem.js";
import { adopt, Failures } from "./servers.js";
import { connect, refusal } from "./socket.js";
import { Told } from "./told.js";
/** How many stores one message may name. */
const atOnce = 200;
/** Lines as they change, over one WebSocket at a time. Shortline.live makes it. */
export class LiveFeed {
    #client;
    #options;
    #current;
    /** Takes the place of #current when its first snapshot arrives. */
    #next;
    #failures = new Failures();
    #attempts = 0;
    #told = new Told();
    #token;
    #timer;
    #life = new AbortController();
    #abort = () => this.close();
    constructor(client, options) {
        if (!options.area && !options.stores?.length)
            throw new TypeError("live: name stores or an area to follow");
        this.#client = client;
        this.#options = options;
        if (options.signal?.aborted)
            return;
        options.signal?.addEventListener("abort", this.#abort);
        void Promise.resolve().then(() => this.#open()); // no callback runs before the caller has the feed
    }
    /** Ends the feed. Nothing is called after it. */
    close() {
        this.#options.signal?.removeEventListener("abort", this.#abort);
        this.#life.abort();
        clearTimeout(this.#timer);
        this.#told.stop();
        this.#current?.close();
        this.#next?.close();
    }
    #end(error) {
        this.close();
        this.#options.onEnd?.(error);
    }
    #later(ms) {
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => this.#open(), ms);
    }
    async #open() {
        const [client, failures, { signal }] = [this.#client, this.#failures, this.#life];
        const failed = failures.servers.at(-1);
        if (failed && !failures.pausing)
            await client.route(this.#options.area, failed, { signal }).catch(() => { });
        if (signal.aborted || this.#next)
            return;
        const server = failures.next([...client.servers, client.server]);
        const pause = failures.pause(server);
        if (pause > 0)
            return this.#later(pause + Math.random() * 250);
        try {
            const connection = connect(server, client.key, {
                open: () => this.#subscriptions(),
                message: (message) => this.#take(connection, message),
                lost: (error, refused) => this.#lost(connection, error, refused),
            });
            this.#next = connection;
        }
        catch (e) {
            if (server === client.server)
                return this.#end(e);
            failures.add(server); // for example an http region, which an https page may not use
            this.#retry();
        }
    }
    #subscriptions() {
        const { area, stores = [] } = this.#options;
        const all = area ? [area] : [];
        for (let i = 0; i < stores.length; i += atOnce)
            all.push({ stores: stores.slice(i, i + atOnce) });
        return all.map((what, i) => ({ op: "subscribe", ...what, token: i === 0 ? this.#token : undefined }));
    }
    #take(from, m) {
        const on = this.#options;
        if (m.event === "error") {
            const problem = new ShortlineProblem(m, m.status);
            if (!problem.passing)
                this.#end(problem); // otherwise the node closes the connection if it must
            return;
        }
        if (from === this.#next) {
            if (m.event !== "subscribed")
                return;
            this.#move();
        }
        switch (m.event) {
            case "subscribed": {
                this.#token = m.token || this.#token;
                if (m.area)
                    this.#told.keepOnly(new Set([...m.stores.map((s) => s.id), ...(on.stores ?? [])]));
                const stores = m.stores.map((store) => this.#newest(store));
                const { missing, area, region } = m;
                return on.onSnapshot?.({ stores, missing: missing ?? [], area: !!area, region, server: from.server });
            }
            case "queue": {
                const { event, ...line } = m;
                if (this.#told.newest(line) === line)
                    on.onChange?.(line);
                return;
            }
            case "removed":
                this.#told.forget(m.id);
                return on.onRemoved?.(m.id);
            case "reconnect":
                if (this.#next)
                    return;
                adopt(this.#client, m.regions);
                this.#failures.add(from.server);
                this.#later(Math.random() * m.within_s * 1000);
        }
    }
    #newest(store) {
        const { name, lat, lng, distance_m, ...line } = store;
        const newest = this.#told.newest(line);
        if (newest === line)
            return store;
        return { ...Object.fromEntries(Object.entries(store).filter(([member]) => !(member in line))), ...newest };
    }
    #move() {
        this.#current?.close();
        [this.#current, this.#next] = [this.#next, undefined];
        this.#failures.servers = [];
        this.#attempts = 0;
        clearTimeout(this.#timer);
        this.#told.moved((line) => this.#options.onChange?.(line));
    }
    #lost(connection, error, refused) {
        const had = connection === this.#current;
        const first = had || (!this.#current && this.#failures.servers.length === 0);
        this.#failures.add(connection.server);
        if (had) {
            this.#current = undefined;
            this.#attempts = 0;
            this.#told.stop();
            if (!this.#next)
                this.#retry();
        }
        else {
            void this.#failed(connection.server, refused);
        }
        if (first)
            this.#options.onLost?.(error);
    }
    /** Goes on after an attempt to connect has failed, unless the refusal is final. */
    async #failed(server, refused) {
        const [{ area, stores }, { signal }] = [this.#options, this.#life];
        const problem = refused && (await refusal(server, this.#client.key, area ?? { store: stores?.[0] }, signal));
        if (signal.aborted)
            return;
        if (problem && [401, 403].includes(problem.status) && !this.#current)
            return this.#end(problem);
        this.#next = undefined;
        this.#failures.add(server, problem);
        this.#retry();
    }
    #retry() {
        this.#later((Math.min(10_000, 250 * 2 ** this.#attempts++) * (1 + Math.random())) / 2);
    }
}
