import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { ClusterId } from "../../log/ReplicatedLog.ts"
import { isCallers } from "../../rpc/Access.ts"
import * as Address from "../../transport/Address.ts"
import { NodeId, UpdateInfo } from "../../rpc/UpdateInfo.ts"

/** Between a name and what others read of it there is nothing to escape. */
const Name = Schema.String.check(
  Schema.makeFilter(
    (name) =>
      Schema.is(NodeId)(name) ||
      `a name of 1 to 128 letters, digits and . _ : @ [ ] - as in "node-a"; without one a node has its address as name`
  )
)

/** What no type checks at run time, and would end the node later, without a name. */
const Options = Schema.Struct({
  cluster: Schema.optional(Schema.NullOr(ClusterId)),
  capacity: Schema.optional(Schema.NullOr(UpdateInfo.fields.capacity)),
  data: Schema.optional(Schema.NonEmptyString),
  name: Schema.optional(Schema.NullOr(Name)),
  database: Schema.Unknown.check(
    Schema.makeFilter(
      (callers) => isCallers(callers) || `write "anyone", "clients", "nodes", or a function`
    )
  ).pipe(Schema.optional)
})
const read = Schema.decodeUnknownResult(Options)

/** Why a node cannot run with these options, with the cure, or nothing. */
export const refused = (options: unknown): string | undefined => {
  if (options === undefined)
    return `a node has to know where to listen: CloudNode.layer(services, { listen: "127.0.0.1:7400" })`
  const result = read(options)
  return Result.isFailure(result)
    ? `a node cannot run with these options: ${result.failure.message}`
    : undefined
}

/** Where others reach the node, if that is said. */
export const advertised = (
  text: string | null | undefined
): Result.Result<Address.Address | undefined, Address.InvalidAddress> =>
  text === undefined || text === null
    ? Result.succeed(undefined)
    : Result.filterOrFail(
        Address.parse(text),
        (address) => Address.parts(address).port > 0,
        () => new Address.InvalidAddress({ text, issue: "port 0 cannot be dialled" })
      )
