/**
 * Divides the memory of a container or machine between a node and its workers (TH5, TH17). A pool is sized for half of
 * it. If memory runs short anyway, the largest busy worker is stopped, so that the kernel need not choose a victim.
 */

export type Isolation = "process" | "thread"

const mebibyte = 2 ** 20
const workerMinBytes = 256 * mebibyte
/** A process may use this beyond its limit: Node.js itself, and freed memory that the allocator keeps. */
const runtimeBytes = 192 * mebibyte
/** V8 collects at the latest when its heap has grown by this factor, so more than that is not garbage. */
const heapGrowthMax = 4
/** The used fractions of all memory at which a worker must collect its garbage, and is stopped at once. */
const [shortRatio, criticalRatio] = [0.85, 0.92]

const clamp = (value: number, min: number, max: number) => Math.min(Math.max(value, min), max)

/** How many workers of `workerBytes` a pool may have by default. */
export const workersFitting = (memoryBytes: number, workerBytes: number): number =>
  Math.max(1, Math.floor(memoryBytes / 2 / Math.max(workerBytes, workerMinBytes)))

/** Processes can borrow from each other, because their sum is limited too. */
export const defaultLimitBytes = (
  memoryBytes: number,
  isolation: Isolation,
  workers: number
): number =>
  isolation === "process"
    ? Math.max(memoryBytes / 2, workerMinBytes)
    : clamp(memoryBytes / 2 / workers, workerMinBytes, 2048 * mebibyte)

/** A node holds several copies of a result while it decodes and sends it. */
export const defaultResultBytes = (memoryBytes: number): number =>
  clamp(Math.floor(memoryBytes / 16 / mebibyte), 16, 256) * mebibyte

export interface Usage {
  readonly isolation: Isolation
  readonly limitBytes: number
  readonly bytes: number
  readonly isBusy: boolean
}

export interface Machine {
  readonly memoryBytes: number
  readonly nodeBytes: number
  /** The worker processes of all pools. */
  readonly processes: ReadonlyArray<Usage>
}

export interface Excess {
  readonly reason: string
  /** If false, it may be garbage, and there is time to collect that. */
  readonly isCritical: boolean
}

export const excessOf = (worker: Usage, machine: Machine): Excess | undefined => {
  const [own, shared] = [ownExcessOf(worker), sharedExcessOf(worker, machine)]
  return shared?.isCritical ? shared : (own ?? shared)
}

const inMebibytes = (bytes: number) => `${Math.round(bytes / mebibyte)} MiB`

const ownExcessOf = ({ bytes, isolation, limitBytes }: Usage) => {
  if (bytes <= limitBytes + (isolation === "process" ? runtimeBytes : 0)) return undefined
  return {
    reason: `its memoryLimit is ${inMebibytes(limitBytes)}`,
    isCritical: bytes > heapGrowthMax * (limitBytes + runtimeBytes)
  }
}

const sharedExcessOf = (worker: Usage, { memoryBytes, nodeBytes, processes }: Machine) => {
  const usedBytes = processes.reduce((sum, { bytes }) => sum + bytes, nodeBytes)
  if (usedBytes <= shortRatio * memoryBytes) return undefined
  const [victim] = processes.toSorted(
    (a, b) => Number(b.isBusy) - Number(a.isBusy) || b.bytes - a.bytes
  )
  if (victim !== worker) return undefined
  return {
    reason: `it held ${inMebibytes(worker.bytes)}, and with the node and the other threads ${inMebibytes(usedBytes)} of ${inMebibytes(memoryBytes)}; lower the option threads, or add memory`,
    isCritical: usedBytes > criticalRatio * memoryBytes
  }
}
