/** Measures unary gRPC calls with `@grpc/grpc-js`, the messages of `people.proto` and default options. */
import * as Grpc from "@grpc/grpc-js"
import { loadSync } from "@grpc/proto-loader"
import { fileURLToPath } from "node:url"
import { promisify } from "node:util"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { person } from "./Message.ts"

const definitions = loadSync(fileURLToPath(new URL("people.proto", import.meta.url)))
const People = definitions["People"] as Grpc.ServiceDefinition

const echo: Grpc.handleUnaryCall<unknown, unknown> = ({ request }, reply) => reply(null, request)

export const serve = (): Promise<number> => {
  const server = new Grpc.Server()
  server.addService(People, { Echo: echo })
  return promisify(server.bindAsync.bind(server))(
    "127.0.0.1:0",
    Grpc.ServerCredentials.createInsecure()
  )
}

export const connect: Contender["connect"] = async (port) => {
  const Client = Grpc.makeClientConstructor(People, "People")
  const client = new Client(`127.0.0.1:${port}`, Grpc.credentials.createInsecure())
  return loopPromise(
    promisify((done: Grpc.requestCallback<unknown>) => client["Echo"]!(person, done))
  )
}
