/** Derives heap, memory and CPU limits from Node.js flags and cgroups, where Node.js misreports them. */
import * as Result from "effect/Result"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"

const mebibyte = 1024 * 1024

/**
 * The limit of V8's old generation, at which the process crashes. V8 reports only the limit of the whole
 * heap. The young generation is less than a tenth of that by default, but 192 of 320 MiB with
 * `--max-old-space-size=128`.
 */
export const findOldSpaceLimitBytes = (
  heapLimitBytes: number,
  flags: string,
  containerLimitBytes: number
): number => {
  /** The last value given for a flag, or 0 if it is absent. */
  const flagValue = (name: string) => {
    const matches = flags.replaceAll("_", "-").matchAll(new RegExp(`--${name}[= ]"?([\\d.]+)`, "g"))
    return Number(Array.from(matches).at(-1)?.[1] ?? 0)
  }
  const configuredBytes =
    (flagValue("max-old-space-size-percentage") / 100) * containerLimitBytes ||
    flagValue("max-old-space-size") * mebibyte
  // V8 reserves three semi-spaces for the young generation. Without their size, assume just under a tenth.
  const youngBytes = 3 * flagValue("max-semi-space-size") * mebibyte || heapLimitBytes / 11
  return Math.min(heapLimitBytes, configuredBytes || heapLimitBytes - youngBytes)
}

/** Returns the text of a file, or "" if the file is missing. */
type Read = (file: string) => string

/**
 * Returns the number of usable cores: the lowest CPU quota of this process's cgroup and its ancestors,
 * rounded up. With a quota below one core, Node.js 22 reports all cores of the machine.
 */
export const usableCores = (reportedCores: number, read: Read): number =>
  lowestLimit(reportedCores, "cpu", read, (file) => {
    const [quota, period] = (
      file("cpu.max") || `${file("cpu.cfs_quota_us")} ${file("cpu.cfs_period_us")}`
    ).split(" ")
    return Math.ceil(Number(quota) / Number(period))
  })

/** Returns the lowest memory limit of this process's cgroup and its ancestors. Node.js reads only the first. */
export const usableMemoryBytes = (reportedBytes: number, read: Read): number =>
  lowestLimit(reportedBytes, "memory", read, (file) =>
    // Like Node.js, this counts `memory.high`, above which Linux throttles the process.
    Math.min(
      ...["memory.max", "memory.high", "memory.limit_in_bytes"].map(
        (name) => Number(file(name)) || Infinity
      )
    )
  )

export const coresOfProcess = (): number => usableCores(os.availableParallelism(), readOrEmpty)

/** Outside a container, the limit is the machine's memory. */
export const memoryLimitBytes = (): number =>
  usableMemoryBytes(Math.min(process.constrainedMemory() || Infinity, os.totalmem()), readOrEmpty)

/** `limitOf` gets the files of one cgroup: this process's, or an ancestor. */
const lowestLimit = (
  reported: number,
  controller: "cpu" | "memory",
  read: Read,
  limitOf: (file: Read) => number
): number => {
  let lowest = reported
  for (const [, controllers, group] of read("/proc/self/cgroup").matchAll(
    /^\d+:([^:]*):(\/.*)$/gm
  )) {
    // The line of cgroup v2 lists no controllers. In v1, each controller has a hierarchy of its own.
    if (controllers !== "" && !controllers!.split(",").includes(controller)) continue
    for (const folder of withAncestors(group!)) {
      const limit = limitOf((name) =>
        read(path.posix.join("/sys/fs/cgroup", controllers!, folder, name))
      )
      // Without a limit, v2 has "max" (here NaN), and v1 has -1 or a huge number.
      if (limit > 0) lowest = Math.min(lowest, limit)
    }
  }
  return lowest
}

const readOrEmpty = (file: string) =>
  Result.getOrElse(
    Result.try(() => fs.readFileSync(file, "utf8")),
    () => ""
  )

const withAncestors = (folder: string): ReadonlyArray<string> =>
  folder === "/" ? [folder] : [folder, ...withAncestors(path.posix.dirname(folder))]
