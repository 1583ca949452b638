/** Derives heap and CPU limits from Node.js flags and cgroups, where Node.js does not report them correctly. */
import * as path from "node:path"

const mebibyte = 1024 * 1024

/**
 * The limit of V8's old generation, at which the process crashes. V8 reports only `totalBytes`, which includes
 * the young generation: by default less than a tenth, but 192 of 320 MiB with `--max-old-space-size=128`.
 */
export const oldHeapBytes = (totalBytes: number, flags: string, machineBytes: number): number => {
  const flag = (name: string) => {
    const all = flags.replaceAll("_", "-").matchAll(new RegExp(`--${name}[= ]"?([\\d.]+)`, "g"))
    return Number(Array.from(all).at(-1)?.[1] ?? 0)
  }
  const given =
    (flag("max-old-space-size-percentage") / 100) * machineBytes ||
    flag("max-old-space-size") * mebibyte
  const young = 3 * flag("max-semi-space-size") * mebibyte || totalBytes / 11
  return Math.min(totalBytes, given || totalBytes - young)
}

/**
 * Returns the number of usable cores: the lowest CPU quota of this process's cgroup and its ancestors,
 * rounded up. With a quota below one core, Node.js 22 reports all cores of the machine. `read` must return ""
 * for a missing file.
 */
export const cores = (reported: number, read: (file: string) => string): number => {
  let lowest = reported
  for (const [, controllers, group] of read("/proc/self/cgroup").matchAll(
    /^\d+:([^:]*):(\/.*)$/gm
  )) {
    if (controllers !== "" && !controllers!.split(",").includes("cpu")) continue
    for (const folder of withParents(group!)) {
      const file = (name: string) =>
        read(path.posix.join("/sys/fs/cgroup", controllers!, folder, name))
      const [quota, period] =
        controllers === ""
          ? file("cpu.max").split(" ")
          : [file("cpu.cfs_quota_us"), file("cpu.cfs_period_us")]
      const share = Number(quota) / Number(period)
      if (share > 0) lowest = Math.min(lowest, Math.ceil(share))
    }
  }
  return lowest
}

const withParents = (folder: string): ReadonlyArray<string> =>
  folder === "/" ? [folder] : [folder, ...withParents(path.posix.dirname(folder))]
