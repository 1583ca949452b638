/**
 * `distri view`: downloads another peer's file, which uses up one view. A grant allows a limited number of
 * views.
 */
import { Peer, type PeerInfo } from "@distri/core"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { describe, formatBytes, note, noteIgnored, report } from "./terminal/Output.ts"
import { peerLayer, peerFlags, viewsFlag, formatViews } from "./PeerFlags.ts"
import { failCommand, warn } from "./terminal/Program.ts"
import * as Progress from "./terminal/Progress.ts"

export const view = Command.make(
  "view",
  {
    owner: Argument.String("OWNER").pipe(
      Argument.withDescription("A name or an id, as distri peers lists them")
    ),
    name: Argument.String("NAME").pipe(Argument.withDescription("The name of the published file")),
    out: Flag.String("out").pipe(
      Flag.withMetavar("FILE"),
      Flag.optional,
      Flag.withDescription("The file to create. Default: standard output")
    ),
    ask: viewsFlag("ask").pipe(
      Flag.optional,
      Flag.withDescription("If no views are left, asks the owner for N views, and waits")
    ),
    note: Flag.String("note").pipe(
      Flag.withMetavar("TEXT"),
      Flag.withDefault(""),
      Flag.withDescription("A message to the owner, sent with --ask")
    ),
    ...peerFlags
  },
  Effect.fnUntraced(function* ({ ask, name, out, ...args }) {
    const peer = yield* Peer
    const write = yield* Option.match(out, { onSome: openFile, onNone: () => openStdout })
    const owner = yield* peer.findPeer(args.owner)
    if (Option.isSome(ask)) yield* requestGrantAndWait(owner, name, ask.value, args.note)
    else yield* noteIgnored({ note: args.note !== "" }, "without --ask")
    const download = yield* Effect.flatMap(Progress.line, (showProgress) =>
      peer.accessResource(owner.id, name, {
        onProgress: ({ path: route, received, total }) =>
          showProgress(`${formatBytes(received)} of ${formatBytes(total)}, ${route}`)
      })
    ).pipe(
      Effect.scoped,
      Effect.catchTag(
        ["NoSuchGrant", "Exhausted", "Revoked", "Expired", "ContentReplaced"],
        ({ message }) => failCommand(`${message} (--ask N asks ${owner.name} for N views)`)
      )
    )
    // `route`: directly from the owner, relayed by the cloud, or from the local cache.
    const { bytes, path: route, remaining } = download
    yield* write(bytes).pipe(
      Effect.catch(({ message }) =>
        failCommand(`a view was used up, but the download could not be written: ${message}`)
      )
    )
    // The summary goes to stderr (through `warn`), because stdout may carry the file.
    yield* report(
      { name, owner: owner.id, bytes: bytes.length, route, remaining },
      `${name} of ${owner.name}: ${formatBytes(bytes.length)}, ${route}, ${formatViews(remaining)} left`,
      warn
    )
  })
).pipe(
  describe(
    "Downloads a file that another peer shares, and uses up one view. A failed download costs no view, and resumes on the next run",
    "distri view ana cat.jpg --ask 10 --out cat.jpg",
    "distri view ana cat.jpg | feh -"
  ),
  Command.provide((flags) => peerLayer(flags))
)

/**
 * An effect that checks the destination and returns its writer. The command runs it before the download, so
 * that a wrong path does not use up a view.
 */
type OpenOutput = Effect.Effect<
  (bytes: Uint8Array) => Effect.Effect<void, Error>,
  Error,
  FileSystem.FileSystem
>

const openFile = (path: string): OpenOutput =>
  Effect.gen(function* () {
    const fs = yield* FileSystem.FileSystem
    const write = (bytes: Uint8Array) => fs.writeFile(path, bytes, { flag: "wx", mode: 0o600 })
    // Tests that the file can be created. `wx` fails if it already exists.
    yield* Effect.andThen(write(new Uint8Array()), fs.remove(path)).pipe(
      Effect.catch(({ reason }) =>
        failCommand(`cannot create ${path} (${reason._tag}); give another --out`)
      )
    )
    return write
  })

const openStdout: OpenOutput = Effect.suspend(() =>
  process.stdout.isTTY
    ? failCommand(
        "the bytes would go to this terminal; give --out FILE, or pipe them into a viewer"
      )
    : Effect.succeed((bytes) =>
        Effect.callback<void, Error>((resume) => {
          // The error listener of `Program.run` would exit silently. Replace it, so that the write callback
          // can report the error.
          process.stdout.removeAllListeners("error").on("error", () => {})
          process.stdout.write(bytes, (error) => resume(error ? Effect.fail(error) : Effect.void))
        })
      )
)

/** Asks the owner for views, and waits for the answer. Returns at once if a grant still has views left. */
const requestGrantAndWait = Effect.fnUntraced(
  function* (owner: PeerInfo, name: string, views: number, message: string) {
    const peer = yield* Peer
    const id = yield* peer.requestResource(owner.id, name, views, message)
    yield* note(
      `asked ${owner.name} for ${formatViews(views)}; waiting for the answer. The request stays open if you interrupt this command`
    )
    // `pendingApproval` lists only open and denied requests, so a granted request disappears from it.
    const answer = yield* peer.pendingApprovalChanges.pipe(
      Stream.mapEffect(() => peer.pendingApproval),
      Stream.map((requests) => requests.find((request) => request.id === id)?.state ?? "answered"),
      Stream.filter((state) => state !== "open"),
      Stream.runHead
    )
    if (Option.contains(answer, "denied"))
      return yield* failCommand(`${owner.name} has denied the request`)
  },
  Effect.catchTag("AlreadyGranted", () => Effect.void)
)
