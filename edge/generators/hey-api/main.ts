// Uses a node through the client that hey-api makes.
import { client } from "./api/client.gen.js";
import { deleteStore, getStore, importStores, nearby, postQueue } from "./api/index.js";

client.setConfig({ baseUrl: process.env.API, auth: process.env.KEY }); // sent where the document asks for it
const path = { id: "cafe" };

const imported = await importStores({ body: "id,name,lat,lng\ncafe,Corner Cafe,40.759,-73.9845\n" });
console.log(`imported ${imported.data?.created}`);

const reported = await postQueue({ path, body: { length: 7 } });
console.log(`reported ${reported.data?.length}`);

const near = await nearby({ query: { lat: 40.758, lng: -73.9855 }, throwOnError: true });
for (const store of near.data.stores) {
  store satisfies { id: string; distance_m: number };
  console.log(`${store.name}: ${store.queue?.length} waiting`);
}

await deleteStore({ path });
console.log((await getStore({ path })).error?.type);
