// A page that uses /shortline.js as it was released. It must go on saying the same: do not adapt it.
import { LiveFeed, Shortline, ShortlineProblem } from "/shortline.js";

export async function run(key) {
  const said = [];
  const say = (...words) => said.push(words.join(" "));
  const s = new Shortline();
  say("new", s.server === location.origin, s.servers.length, s.timeout, s.token + s.region + s.from + s.key === "");
  s.key = key;
  say("set", (await s.setQueue("a", { length: 3 })).wait_s, s.region, s.from === s.server, s.token !== "");
  const { stores } = await s.nearby({ lat: 1, lng: 2, radius: "1km", fields: "id,queue", tag: [], cursor: null });
  say("nearby", Object.keys(stores[0]), stores[0].queue.length);
  say("queue", (await Promise.all(["a", "a"].map(s.queue, s)))[1].length);
  say("get", (await new Shortline({ server: "/" }).get("/v1/stores/a/stats")).hours.length);
  say("route", (await s.route({ lat: 1, lng: 2 }))[0] === s.server);
  const e = await s.nearby({ lat: 91, lng: 0 }).catch((e) => e);
  say("problem", e instanceof ShortlineProblem, e.name, e.status, e.errors[0].field, e.passing);
  await new Promise((done) => {
    const feed = s.live({
      stores: ["a", "none"],
      onSnapshot: (x) => {
        say("snapshot", feed instanceof LiveFeed, x.stores[0].length, x.missing, x.area, x.region);
        s.setQueue("a", { delta: 1 });
      },
      onChange: (q) => {
        say("change", q.id, q.length);
        feed.close();
        done();
      },
    });
  });
  const stranger = new Shortline({ key: "sl_aaaaaaaaaaaaaaaa_nonsense" });
  say("end", (await new Promise((onEnd) => stranger.live({ stores: ["a"], onEnd }))).status);
  return said;
}
