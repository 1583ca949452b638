/** A node of this example, as a Layer: `node.ts` runs one, `guide.ts` two in its own process. */
import { CloudNode, type CloudNodeOptions } from "distri"
import { DistriNode } from "distri/node"
import { Layer } from "effect"
import { Orders, Progress, Totals, Users } from "./collections.ts"
import { Services, signUp } from "./services.ts"

export const layer = <E = never>(
  listen: string,
  seeds: ReadonlyArray<string>,
  engine?: CloudNodeOptions<E>["engine"]
) =>
  CloudNode.layer(Services, {
    listen,
    seeds,
    engine,
    data: engine ? undefined : ":memory:",
    collections: [Users, Orders, Totals, Progress]
  }).pipe(Layer.provide(signUp), Layer.provide(DistriNode.layer))
