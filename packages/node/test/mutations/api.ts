/** The services of `node.ts`: mutations whose results differ in each run. */
import { Collection, Mutation, Service, User } from "@distri/core"
import * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Schema from "effect/Schema"

const drawn = { atMs: Schema.Number, random: Schema.Number }

export class Draw extends Mutation.make("Draw", {
  payload: Schema.Int,
  success: Schema.Struct(drawn)
}) {}

/** The ids are generated, so a mutation that is applied twice leaves two documents. */
export class Draws extends Collection.make("draws", {
  document: Schema.Struct({ _id: Schema.String, call: Schema.Int, ...drawn }),
  open: true
}) {}

export class Counters extends Collection.make("counters", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int }),
  open: true
}) {}

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

/** Holds back the reply to a call with the header `hold` for ever, after its mutation has committed. */
export class Hold extends RpcMiddleware.Service<Hold>()("Hold") {}

const counting = { payload: Schema.String, success: Schema.Int }

/** Reads a counter, writes it back with one more, and returns that. */
export class Count extends Mutation.make("Count", counting) {}
export class CountHeld extends Mutation.make("CountHeld", { ...counting, middleware: [Hold] }) {}
export class CountAs extends Mutation.make("CountAs", {
  ...counting,
  middleware: [Hold],
  user: Me
}) {}

/** The bytes in the node's heap after a full garbage collection. */
export class Heap extends Service.make("Heap", { success: Schema.Number, always: true }) {}
