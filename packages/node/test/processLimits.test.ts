import { assert, it, vi } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Memory from "../src/process/memory.ts"
import {
  findOldSpaceLimitBytes,
  usableCores,
  usableMemoryBytes
} from "../src/process/processLimits.ts"

const mebibyte = 1024 * 1024

it.each([
  ["", 2240, 2036],
  ["--max-old-space-size=128", 320, 128],
  ["--max-old-space-size=512 --max_old_space_size=128", 320, 128],
  ["--max-old-space-size-percentage=25", 448, 256],
  ["--max-semi-space-size=64", 704, 512]
])(
  "[LI5] with the flags '%s' and a heap of %i MiB, the old generation has %i",
  (flags, total, old) => {
    assert.closeTo(
      findOldSpaceLimitBytes(total * mebibyte, flags, 1024 * mebibyte) / mebibyte,
      old,
      1
    )
  }
)

it.effect(
  "[LI5] a container bounds the heap, and all memory of the process counts against it",
  () =>
    Effect.gen(function* () {
      vi.spyOn(process, "constrainedMemory").mockReturnValue(512 * mebibyte)
      vi.spyOn(process.memoryUsage, "rss").mockReturnValue(256 * mebibyte)
      let allocated = 0
      const { memory, ratio } = yield* Memory.make(() => allocated)
      assert.strictEqual(memory.heapBytes, 256 * mebibyte)
      allocated += 128 * mebibyte
      assert.isAtLeast(ratio(), 0.75)
    }).pipe(Effect.ensuring(Effect.sync(() => vi.restoreAllMocks())))
)

it.each<readonly [string, string, Record<string, string>, number]>([
  ["no cgroup", "", {}, 16],
  ["no quota", "0::/\n", { "cpu.max": "max 100000\n" }, 16],
  ["half a processor", "0::/\n", { "cpu.max": "50000 100000\n" }, 1],
  ["a quota further up", "0::/a/b\n", { "a/cpu.max": "200000 100000\n" }, 2],
  [
    "cgroup v1",
    "3:cpu,cpuacct:/docker/1\n",
    { "cpu,cpuacct/cpu.cfs_quota_us": "50000\n", "cpu,cpuacct/cpu.cfs_period_us": "100000\n" },
    1
  ],
  [
    "cgroup v1 and no quota",
    "1:cpu:/\n",
    { "cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n" },
    16
  ]
])("[LI8] counts the cores with %s", (_, groups, files, expected) => {
  assert.strictEqual(usableCores(16, reader(groups, files)), expected)
})

it.each<readonly [string, string, Record<string, string>, number]>([
  ["no cgroup", "", {}, 8000],
  ["no limit", "0::/a\n", { "a/memory.max": "max\n", "a/memory.high": "max\n" }, 8000],
  ["a parent's limit", "0::/a/b\n", { "a/b/memory.max": "max\n", "a/memory.max": "500\n" }, 500],
  ["two limits", "0::/a/b\n", { "a/b/memory.max": "300\n", "a/memory.max": "500\n" }, 300],
  ["a parent's throttle", "0::/a/b\n", { "a/memory.high": "400\n", "a/memory.max": "max\n" }, 400],
  [
    "cgroup v1",
    "4:memory:/a/b\n3:cpu:/c\n",
    {
      "memory/a/b/memory.limit_in_bytes": "9223372036854771712\n",
      "memory/a/memory.limit_in_bytes": "500\n"
    },
    500
  ]
])("[LI8] finds the memory limit with %s", (_, groups, files, expected) => {
  assert.strictEqual(usableMemoryBytes(8000, reader(groups, files)), expected)
})

const reader = (groups: string, files: Record<string, string>) => (file: string) =>
  file === "/proc/self/cgroup" ? groups : (files[file.replace("/sys/fs/cgroup/", "")] ?? "")
