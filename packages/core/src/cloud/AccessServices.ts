/**
 * Refuses clients and nodes by their name, for the holder of the cloud key.
 *
 * A refused name is a document of the collection `distri--refused`. Each node that applies it cuts the
 * connections of that name, and takes no new ones until the name is allowed again (SE4).
 */
import * as Effect from "effect/Effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { NodeId } from "../rpc/UpdateInfo.ts"
import * as Collection from "../database/Collection.ts"
import { Database } from "../database/Database.ts"
import { ReadError, WriteError } from "../database/DatabaseError.ts"
import { systemPrefix } from "../database/internal/systemCollections.ts"
import { LogMember } from "../log/LogMember.ts"
import { RaftTransport } from "../log/RaftTransport.ts"
import { Unavailable } from "../log/ReplicatedLog.ts"
import { nodeName } from "../rpc/RefusedNames.ts"
import { isClientName } from "../transport/Proof.ts"
import type { Identity } from "../rpc/Access.ts"
import { redirectUnavailable, serveRead } from "../database/internal/redirect.ts"
import { LeaveLog } from "../log/LogServices.ts"
import { redirect, timeLeft } from "../rpc/RequestContext.ts"
import * as Service from "../rpc/Service.ts"

/** Where the names are kept: each is the id of a document. */
export const refusedNames = `${systemPrefix}refused`

/** Made when the cloud begins: later its clients may have used up the number of collections. */
export class Refusals extends Collection.make(refusedNames, {
  document: Schema.Struct({ _id: Schema.String })
}) {}

/** Also under any load: the client that causes it may be the one to refuse. */
const always = true

const ofNode = nodeName("")
const isNodeId = Schema.is(NodeId)

const forCloudKey = ({ _tag }: Identity) =>
  _tag === "Cloud" ? undefined : "this service is for the holder of the cloud key"

/**
 * `client/NAME` or `node/NAME`, at most 128 characters. Another spelling than that of the key or the node would
 * refuse nobody, so a name that neither can have is none.
 *
 * @category schemas
 * @since 0.1.0
 */
export const RefusableName = Schema.String.check(
  Schema.isMaxLength(128),
  Schema.makeFilter((name) => {
    const at = name.indexOf("/") + 1
    const [kind, rest] = [name.slice(0, at), name.slice(at)]
    const isName = kind === "client/" ? isClientName(rest) : kind === ofNode && isNodeId(rest)
    return isName || "no client and no node can have this name; write it as in client/web or node/b"
  })
)

/**
 * Refuses a name until it is allowed again. A node that is refused loses its part in the log first;
 * `Unavailable`: the log cannot go on without it, and nothing was refused.
 *
 * @category protocols
 * @since 0.1.0
 */
export class Refuse extends Service.make("distri/Refuse", {
  payload: Schema.Struct({ name: RefusableName }),
  error: WriteError,
  callers: forCloudKey,
  always,
  repeat: "pure"
}) {}

/**
 * Allows a name again. It is no error if the name was not refused.
 *
 * @category protocols
 * @since 0.1.0
 */
export class Allow extends Service.make("distri/Allow", {
  payload: Schema.Struct({ name: RefusableName }),
  error: WriteError,
  callers: forCloudKey,
  always,
  repeat: "pure"
}) {}

/**
 * All names that are refused.
 *
 * @category protocols
 * @since 0.1.0
 */
export class ListRefused extends Service.make("distri/ListRefused", {
  success: Schema.Array(Schema.String),
  error: ReadError,
  callers: forCloudKey,
  always,
  repeat: "read"
}) {}

/**
 * @category protocols
 * @since 0.1.0
 */
export class AccessServices extends RpcGroup.make(Refuse, Allow, ListRefused) {
  /** Serves them on the node `own`. */
  static readonly layer = (own: string) =>
    AccessServices.toLayer(
      Effect.gen(function* () {
        const { documents } = yield* Database
        const takeOut = yield* makeTakeOut

        const collection = refusedNames
        return AccessServices.of({
          "distri/Refuse": Effect.fnUntraced(
            function* ({ name }) {
              // It would be cut off before it hears that it is refused.
              if (name === nodeName(own)) return yield* redirect("a node does not refuse itself")
              if (name.startsWith(ofNode)) yield* takeOut(name.slice(ofNode.length))
              const timeout = yield* timeLeft
              yield* documents
                .execute({ _tag: "CreateCollection", collection }, { timeout })
                .pipe(Effect.catchTag("CollectionExists", () => Effect.void))
              const write = documents.execute(
                {
                  _tag: "UpdateDocument",
                  collection,
                  id: name,
                  replace: { _id: name },
                  upsert: true
                },
                { timeout }
              )
              // With the second entry disks keep that the first is committed, so that a node which starts
              // without the others applies it.
              yield* Effect.andThen(write, write)
            },
            Effect.tapErrorTag("Unavailable", redirectUnavailable)
          ),
          "distri/Allow": Effect.fnUntraced(
            function* ({ name }) {
              yield* documents.execute(
                { _tag: "DeleteDocuments", collection, filter: { _id: name } },
                { timeout: yield* timeLeft }
              )
            },
            Effect.catchTag("CollectionNotFound", () => Effect.void),
            Effect.tapErrorTag("Unavailable", redirectUnavailable)
          ),
          "distri/ListRefused": () =>
            serveRead((wait) =>
              Effect.gen(function* () {
                const names: Array<string> = []
                let cursor: string | undefined
                do {
                  const { found, next } = yield* documents.read({ collection }, { ...wait, cursor })
                  names.push(...found.map(({ document }) => String(document["_id"])))
                  cursor = next
                } while (cursor !== undefined)
                return names
              })
            ).pipe(Effect.catchTag("CollectionNotFound", () => Effect.succeed([])))
        })
      })
    )
}

/** Makes the leader take a node out of the log, if that has a part there. */
const makeTakeOut = Effect.gen(function* () {
  const member = yield* LogMember
  const peers = yield* RaftTransport
  return Effect.fnUntraced(function* (node: string) {
    const { leader, role } = yield* member.status
    if (role === "leader") return yield* member.remove(node)
    if (leader === undefined) return yield* new Unavailable({ reason: "NoLeader" })
    const log = yield* member.local.identity
    const { cluster } = member.local.info
    yield* peers
      .call(leader)(LeaveLog, { cluster, log, node })
      .pipe(
        Effect.catchTag("LinkFailed", () => new Unavailable({ reason: "NoLeader" })),
        Effect.catchTag(
          ["LogRegressed", "WrongCluster"],
          ({ _tag }) => new Unavailable({ reason: _tag })
        )
      )
  })
})
