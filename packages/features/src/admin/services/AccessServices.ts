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
import { NodeId } from "@distri/rpc/wire/UpdateInfo"
import * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import { ReadError, WriteError } from "@distri/database/protocol/DatabaseError"
import { systemPrefix } from "@distri/database/node/replica/systemCollections"
import { LogMember } from "@distri/log/protocol/LogMember"
import { RaftTransport } from "@distri/log/protocol/RaftTransport"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { nodeEntry } from "@distri/rpc/request/DenyList"
import { isClientName } from "@distri/rpc/transport/Proof"
import { redirectUnavailable, serveRead } from "@distri/database/node/replica/redirect"
import { LeaveLog } from "@distri/log/protocol/LogServices"
import { redirect, timeLeft } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import { audit } from "../../node/audit.ts"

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

/**
 * `client/NAME` or `node/NAME`, at most 128 characters. A name that no client or node can have is rejected,
 * because refusing it would silently have no effect.
 *
 * @category schemas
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

/** @category protocols */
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
