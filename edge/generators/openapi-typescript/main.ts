// Uses a node through openapi-fetch, with the types that openapi-typescript makes.
import createClient from "openapi-fetch";
import type { paths } from "./api/schema.js";

const api = createClient<paths>({ baseUrl: process.env.API, headers: { Authorization: `Bearer ${process.env.KEY}` } });
const params = { path: { id: "cafe" } };

const imported = await api.POST("/v1/stores:import", {
  body: "id,name,lat,lng\ncafe,Corner Cafe,40.759,-73.9845\n",
  bodySerializer: (file) => file,
  headers: { "Content-Type": "text/csv" },
});
console.log(`imported ${imported.data?.created}`);

const reported = await api.POST("/v1/stores/{id}/queue", { params, body: { length: 7 } });
console.log(`reported ${reported.data?.length}`);

const near = await api.GET("/v1/nearby", { params: { query: { lat: 40.758, lng: -73.9855 } } });
for (const store of near.data!.stores) {
  store satisfies { id: string; distance_m: number };
  console.log(`${store.name}: ${store.queue?.length} waiting`);
}

await api.DELETE("/v1/stores/{id}", { params });
console.log((await api.GET("/v1/stores/{id}", { params })).error?.type);
