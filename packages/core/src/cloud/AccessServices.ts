/**
 * The services that manage the deny list of client and node names. Callers need the cloud key: the secret
 * that the nodes share, and that signs the keys of clients.
 *
 * To refuse a name is to put it on the list. Each such name is a document in the collection
 * `distri--refused`. When a node applies that write, it closes the connections of that name, and rejects new
 * ones until the name is allowed again (SE4).
 */
import * as Effect from "effect/Effect"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { NodeId } from "../rpc/UpdateInfo.ts"
import * as Collection from "../database/collection/Collection.ts"
import { Database } from "../database/node/Database.ts"
import { ReadError, WriteError } from "../database/protocol/DatabaseError.ts"
import { systemPrefix } from "../database/node/internal/systemCollections.ts"
import { LogMember } from "../log/LogMember.ts"
import { RaftTransport } from "../log/RaftTransport.ts"
import { Unavailable } from "../log/ReplicatedLog.ts"
import { nodeEntry } from "../rpc/DenyList.ts"
import { isClientName } from "../transport/Proof.ts"
import type { Identity } from "../rpc/Access.ts"
import { redirectUnavailable, serveRead } from "../database/node/internal/redirect.ts"
import { LeaveLog } from "../log/LogServices.ts"
import { redirect, timeLeft } from "../rpc/RequestContext.ts"
import * as Service from "../rpc/Service.ts"
import { audit } from "./audit.ts"

/** The name of the collection. Each refused name is a document id. */
export const denyListCollection = `${systemPrefix}refused`

/**
 * The deny list as a typed collection. If its transport authenticates, a node creates it at startup, because
 * clients may later exhaust the limit on collections. `Refuse` creates it if it is missing.
 */
export class DenyListEntries extends Collection.make(denyListCollection, {
  document: Schema.Struct({ _id: Schema.String })
}) {}

/** The services below must work under overload, because the client to refuse may be its cause. */
const bypassesLoadShedding = true

/** `node/`, with which the deny list marks the name of a node. */
const nodePrefix = nodeEntry("")
const isNodeId = Schema.is(NodeId)

/** A `callers` function. */
export const requireCloudKey = ({ _tag }: Identity) =>
  _tag === "Cloud" || "this service is for the holder of the cloud key"

/**
 * `client/NAME` or `node/NAME`, at most 128 characters. A name that no client or node can have is rejected,
 * because refusing it would silently have no effect.
 *
 * @category schemas
 * @since 0.1.0
 */
export const RefusableName = Schema.String.check(
  Schema.isMaxLength(128),
  Schema.makeFilter((name) => {
    const prefix = name.slice(0, name.indexOf("/") + 1)
    const rest = name.slice(prefix.length)
    const isValid =
      prefix === "client/" ? isClientName(rest) : prefix === nodePrefix && isNodeId(rest)
    return isValid || "no client and no node can have this name; write it like client/web or node/b"
  })
)

/**
 * Refuses a name until it is allowed again. A node is first removed from the log's membership. If the log
 * cannot continue without that node, the call fails with `Unavailable` and refuses nothing.
 *
 * @category protocols
 * @since 0.1.0
 */
export class Refuse extends Service.make("distri/Refuse", {
  payload: Schema.Struct({ name: RefusableName }),
  error: WriteError,
  callers: requireCloudKey,
  always: bypassesLoadShedding,
  // `Refuse` and `Allow` write, but they are idempotent, so a retry is safe.
  repeat: "pure"
}) {}

/**
 * Allows a name again. Also succeeds if the name was not refused.
 *
 * @category protocols
 * @since 0.1.0
 */
export class Allow extends Service.make("distri/Allow", {
  payload: Schema.Struct({ name: RefusableName }),
  error: WriteError,
  callers: requireCloudKey,
  always: bypassesLoadShedding,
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
  callers: requireCloudKey,
  always: bypassesLoadShedding,
  repeat: "read"
}) {}

/**
 * Logs that an operator is about to call `service` as a user that no account backs, as `distri call --user` does.
 *
 * @category protocols
 */
export class NoteCallAs extends Service.make("distri/NoteCallAs", {
  payload: Schema.Struct({ service: Schema.String, user: Schema.String }),
  callers: requireCloudKey,
  repeat: "pure"
}) {}

const quoted = (text: string) => JSON.stringify(text.slice(0, 256))

/**
 * @category protocols
 * @since 0.1.0
 */
export class AccessServices extends RpcGroup.make(Refuse, Allow, ListRefused, NoteCallAs) {
  /** The handlers. `ownName` is the name of this node, without `node/`. */
  static readonly layer = (ownName: string) =>
    AccessServices.toLayer(
      Effect.gen(function* () {
        const { documents } = yield* Database
        const removeMember = yield* makeRemoveMember

        const collection = denyListCollection
        return AccessServices.of({
          "distri/Refuse": Effect.fnUntraced(
            function* ({ name }) {
              // Let another node serve the call: this one would be disconnected before it learned that the
              // write was committed.
              if (name === nodeEntry(ownName))
                return yield* redirect("a node does not refuse itself")
              if (name.startsWith(nodePrefix)) yield* removeMember(name.slice(nodePrefix.length))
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
              // Writes twice, because a node persists the commit index only with the next entry. After the
              // second write, a node that restarts without a quorum knows that the first was committed.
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
          "distri/NoteCallAs": ({ service, user }) =>
            audit(`calls ${quoted(service)} as the user ${quoted(user)}`, user),
          "distri/ListRefused": () =>
            serveRead(({ timeout }) =>
              Effect.gen(function* () {
                const names: Array<string> = []
                let cursor: string | undefined
                do {
                  const { found, next } = yield* documents.read({ collection }, { timeout, cursor })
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

/** Returns a function that asks the leader to remove a node from the log's membership, if it is a member. */
const makeRemoveMember = Effect.gen(function* () {
  const member = yield* LogMember
  const transport = yield* RaftTransport
  return Effect.fnUntraced(function* (node: string) {
    const { leader, role } = yield* member.status
    if (role === "leader") return yield* member.remove(node)
    if (leader === undefined) return yield* new Unavailable({ reason: "NoLeader" })
    const logId = yield* member.local.identity
    const { cluster } = member.local.info
    yield* transport
      .call(leader)(LeaveLog, { cluster, log: logId, node })
      .pipe(
        Effect.catchTag("CallFailed", () => new Unavailable({ reason: "NoLeader" })),
        Effect.catchTag(
          ["LogRegressed", "WrongCluster"],
          ({ _tag }) => new Unavailable({ reason: _tag })
        )
      )
  })
})
