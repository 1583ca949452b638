/** `server.ts ROLE ENDPOINT [NODE]` serves `/file`, and sends its address to its parent. */
import { Client, CloudNode, Query, StoredFile, Upload } from "@distri/core"
import { Gateway } from "@distri/gateway"
import { credentials } from "@distri/harness/minio"
import { DistriNode } from "@distri/node"
import * as S3 from "@distri/node/S3"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { createServer } from "node:http"
import { bucketAt } from "./bucket.ts"

const [role, endpoint = "", seed = ""] = process.argv.slice(2)
const greet = (address: string) => process.send!(address)

// So that a profile is written.
process.on("SIGTERM", () => process.exit())

const Put = Upload.make("Put", { http: "POST /file", bytesMax: 2e9 })
const Get = Query.make("Get", { http: "GET /file", payload: StoredFile, success: StoredFile })
const [services, listen] = [RpcGroup.make(Put, Get), "127.0.0.1:0"]
const storage = S3.layer({ bucket: "test", endpoint, credentials })
const node = Layer.provide(CloudNode.layer(services, { listen, data: ":memory:", storage }), [
  Put.toLayer(() => Effect.succeed(true)),
  Get.toLayer(Effect.succeed)
])
const gateway = Layer.effectDiscard(Gateway.useSync(({ url }) => greet(url))).pipe(
  Layer.provide(Gateway.layer({ listen, services }))
)
const layers = {
  both: () => Layer.provide(gateway, node),
  node: () =>
    Layer.provide(Layer.effectDiscard(CloudNode.useSync(({ address }) => greet(address))), node),
  gateway: () => Layer.provide(gateway, Client.layer({ seeds: [seed] }))
}

if (role === "proxy") {
  const { get, put } = bucketAt(endpoint)
  const server = createServer(async (request, response) =>
    request.method === "GET"
      ? (await get()).pipe(response)
      : put(request).then(() => response.end("{}"))
  ).listen(0, "127.0.0.1", () => greet(`http://127.0.0.1:${Object(server.address()).port}`))
} else
  await Effect.runPromise(
    Layer.launch(Layer.provide(layers[role as "both"](), [DistriNode.layer, Logger.layer([])]))
  )
