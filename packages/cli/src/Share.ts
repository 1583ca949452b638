/**
 * `distri share`: publishes files, grants views of them, and serves them until it is stopped.
 *
 * A view is one access to a file by another peer; a grant allows a limited number. In the API of `Peer`,
 * `sharedImages` lists the grants that this peer has made, and `inboxQueue` the open requests for a grant.
 */
import { eachItem, Envelope, type GrantOptions, Peer, type ResourceRequest } from "@distri/core"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as path from "node:path"
import { createInterface } from "node:readline"
import { durationFlag, repeatableFlag } from "./terminal/Flags.ts"
import { describe, formatBytes, note, noteIgnored, report } from "./terminal/Output.ts"
import { peerLayer, peerFlags, viewsFlag, formatViews } from "./PeerFlags.ts"
import { errorLine, failCommand } from "./terminal/Program.ts"

const quotaWarning =
  "View quotas rely on honest clients: a viewer can keep a copy of any file it has viewed."

export const share = Command.make(
  "share",
  {
    files: Argument.String("FILE").pipe(
      Argument.variadic(),
      Argument.withDescription("Up to 16 MiB each. Files that were shared before stay published")
    ),
    viewersToGrant: repeatableFlag(
      "with",
      "PEER",
      "Grants views of the files to the peer with this name or id, replacing earlier grants"
    ),
    views: viewsFlag("views").pipe(
      Flag.withDefault(1),
      Flag.withDescription("How many views --with grants. Default 1")
    ),
    validFor: durationFlag("for").pipe(
      Flag.optional,
      Flag.withDescription("New grants expire after this time, such as 12h. Default: never")
    ),
    viewersToRevoke: repeatableFlag(
      "revoke",
      "PEER",
      "Revokes this peer's access to the given files, or to all files if none are given"
    ),
    namesToWithdraw: repeatableFlag("withdraw", "NAME", "Removes a file from the catalog"),
    ...peerFlags
  },
  Effect.fnUntraced(function* ({
    files,
    namesToWithdraw,
    validFor,
    viewersToGrant,
    viewersToRevoke,
    views
  }) {
    const peer = yield* Peer
    if (viewersToGrant.length > 0 && files.length === 0)
      return yield* failCommand("--with grants views of files; name them")
    if (viewersToGrant.length === 0) yield* noteIgnored({ views: views !== 1 }, "without --with")
    const findPeers = (flagValues: ReadonlyArray<string>) =>
      Effect.forEach(
        flagValues.flatMap((list) => list.split(",")),
        peer.findPeer
      )
    const peersToGrant = yield* findPeers(viewersToGrant)
    const peersToRevoke = yield* findPeers(viewersToRevoke)
    const fileNames = yield* publish(files, namesToWithdraw)
    const grantOptionsFromNow = Effect.map(DateTime.now, (now) => ({
      expires: Option.getOrNull(
        Option.map(validFor, (duration) => DateTime.addDuration(now, duration))
      )
    }))

    for (const { id, name, state, viewer, viewerName } of yield* peer.sharedImages) {
      const isSelected =
        peersToRevoke.some((revokedPeer) => revokedPeer.id === viewer) &&
        (fileNames.length === 0 || fileNames.includes(name))
      if (!isSelected || state !== "active") continue
      yield* peer.updatePermissions(id, { revoke: true })
      yield* report(
        { event: "revoked", name, viewer, viewerName },
        `revoked the grant of ${name} to ${viewerName}`
      )
    }
    for (const { id: viewer, name: viewerName } of peersToGrant)
      for (const name of fileNames) {
        yield* peer.grantResource(viewer, name, views, yield* grantOptionsFromNow)
        yield* report(
          { event: "granted", name, viewer, viewerName, views },
          `granted ${formatViews(views)} of ${name} to ${viewerName} (${viewer})`
        )
      }

    yield* report(
      { event: "serving" },
      `${quotaWarning}\nA first view needs ${peer.name} online. Serving until Ctrl-C.`
    )
    // `eachItem` emits the current items of a list, and then each new or changed one.
    const answerRequests = Stream.runForEach(eachItem(peer.inboxQueueChanges), (request) =>
      promptAndAnswer(request, grantOptionsFromNow)
    )
    const printGrantUsage = Stream.runForEach(
      eachItem(peer.sharedImagesChanges),
      ({ limit, name, state, used, viewer, viewerName }) =>
        report(
          { event: "used", name, viewer, viewerName, used, limit, state },
          `${viewerName} has used ${used} of ${formatViews(limit)} of ${name} (${state})`
        )
    )
    yield* Effect.all([answerRequests, printGrantUsage], { concurrency: 2 })
  })
).pipe(
  describe(
    `Publishes files under their names, and serves them until it is stopped. On a terminal it asks you about each request. ${quotaWarning}`,
    "distri share cat.jpg --with ben --views 3",
    "distri share --revoke ben"
  ),
  Command.provide((flags) => peerLayer(flags))
)

/**
 * Unpublishes `namesToWithdraw`, then publishes `files` and returns their names. Checks all files
 * first, and holds one at a time in memory.
 */
const publish = Effect.fnUntraced(function* (
  files: ReadonlyArray<string>,
  namesToWithdraw: ReadonlyArray<string>
) {
  const { publishInfo } = yield* Peer
  const fs = yield* FileSystem.FileSystem
  const names = files.map(resourceNameOf)
  for (const [index, file] of files.entries()) {
    const name = resourceNameOf(file)
    const { size, type } = yield* fs
      .stat(file)
      .pipe(Effect.catch(({ reason }) => failCommand(`cannot read ${file} (${reason._tag})`)))
    if (type !== "File") return yield* failCommand(`${file} is not a file; name the files in it`)
    if (Number(size) === 0 || Number(size) > Envelope.contentMaxBytes)
      return yield* failCommand(
        `${file} has ${formatBytes(Number(size))}, and a shared file must have 1 byte to 16 MiB`
      )
    if (names.indexOf(name) < index)
      return yield* failCommand(`two files are named ${name}; rename one`)
  }
  for (const name of namesToWithdraw.map(resourceNameOf)) {
    // `keep` selects which of the previously published files stay published.
    const { removed } = yield* publishInfo([], { keep: (other) => other !== name })
    yield* removed.length > 0
      ? report({ event: "withdrawn", name }, `withdrew ${name}`)
      : note(`${name} was not published`)
  }
  for (const file of files) {
    const name = resourceNameOf(file)
    const bytes = yield* fs.readFile(file)
    const { changed } = yield* publishInfo([{ name, bytes }], { keep: () => true })
    yield* report(
      { event: changed.length > 0 ? "published" : "unchanged", name, bytes: bytes.length },
      `${changed.length > 0 ? "published" : "unchanged:"} ${name}, ${formatBytes(bytes.length)}`
    )
  }
  return names
})

/** The name under which a file is published: its base name, in Unicode NFC. */
const resourceNameOf = (file: string) => path.basename(file).normalize()

const promptAndAnswer = Effect.fnUntraced(function* (
  { name, note: message, viewer, viewerName, views }: ResourceRequest,
  grantOptionsFromNow: Effect.Effect<GrantOptions>
) {
  const { grantResource } = yield* Peer
  yield* report(
    { event: "requested", name, viewer, viewerName, views, note: message },
    `${viewerName} (${viewer}) asks for ${formatViews(views)} of ${name}${message && `: ${JSON.stringify(message)}`}`
  )
  const grantedViews = yield* promptForViews
  if (grantedViews === undefined) return
  yield* grantResource(viewer, name, grantedViews, yield* grantOptionsFromNow).pipe(
    Effect.catch((error) => note(errorLine(error)))
  )
})

/**
 * Prompts for the number of views to grant. Returns 0 to deny the request, and undefined to leave it open.
 * Input typed before the prompt appeared is discarded.
 */
const promptForViews = Effect.gen(function* () {
  if (!process.stdin.isTTY) return undefined
  const reader = yield* Effect.acquireRelease(
    Effect.sync(() =>
      createInterface({ input: process.stdin, output: process.stderr, prompt: "" })
    ),
    (reader) => Effect.sync(() => reader.close())
  )
  // Readline takes Ctrl-C and Ctrl-D as keys, and closes.
  const interruptOnClose = Effect.callback<never>(
    (resume) => void reader.once("close", () => resume(Effect.interrupt))
  )
  const question = Effect.callback<string>((resume) => {
    // Ctrl-U clears the line.
    reader.write(null, { ctrl: true, name: "u" })
    reader.question("How many views do you grant? 0 denies, Enter skips: ", (line) =>
      resume(Effect.succeed(line.trim()))
    )
  })
  const validLine = question.pipe(
    Effect.repeat({ until: (line) => /^\d*$/.test(line) }),
    // Lets readline consume earlier input before the prompt appears.
    Effect.delay("500 millis")
  )
  const line = yield* Effect.raceFirst(interruptOnClose, validLine)
  return line === "" ? undefined : Number(line)
}).pipe(Effect.scoped)
