/** Runs NATS servers on loopback, using the newest installed `nats-server`. */
import { homedir } from "node:os"
import { join } from "node:path"
import * as Programs from "./programs.ts"

/** Suggests `go install` first, because Debian's package may be years old. */
const installHint =
  "go install github.com/nats-io/nats-server/v2@latest, or apt-get install nats-server"

/** Resolves once the process has spawned. It may not accept connections yet. */
export const startNats = (port: number, name = "nats", extraArgs: ReadonlyArray<string> = []) => {
  const listenArgs = ["--name", name, "--addr", "127.0.0.1", "--port", String(port)]
  return Programs.start(findNewestServer().command, [...listenArgs, ...extraArgs], {
    name,
    installHint
  })
}

/** The name and version of the server, or "" if none is installed. */
export const version = () => findNewestServer().version

/** Debian and Go install the server in folders that are not on the PATH of most users. */
const candidates = ["nats-server", "/usr/sbin/nats-server", join(homedir(), "go/bin/nats-server")]

/** If none is installed, returns the first candidate with an empty version. */
const findNewestServer = () =>
  candidates
    .map((command) => ({ command, version: Programs.versionOf(command) ?? "" }))
    .reduce((best, next) => (isNewer(next.version, best.version) ? next : best))

const isNewer = (version: string, than: string) =>
  version.localeCompare(than, "en", { numeric: true }) > 0
