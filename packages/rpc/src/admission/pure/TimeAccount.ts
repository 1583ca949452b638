/**
 * Records which parties and services have taken the time of a thread in the last 30 to 60 s (FA6).
 *
 * It keeps two periods. A period has a bounded number of parties: when it is full, it forgets the lighter half.
 */

/** A time for which one handler has held the thread without a pause. */
export interface Stretch {
  readonly party: string
  readonly service: string
  readonly ms: number
}

export interface Usage {
  /** The time that the figures cover. */
  readonly windowMs: number
  /** The ten that have taken the most, the largest first, each with the service on which it has spent the most. */
  readonly parties: ReadonlyArray<Stretch>
  /** The same for the services, each with its heaviest party. */
  readonly services: ReadonlyArray<Stretch>
  readonly longest?: Stretch & { readonly agoMs: number }
}

const periodMs = 30_000
export const partiesMax = 1000
const topMax = 10
/** Has the time of the parties that were forgotten, so that the sum of each service stays right. */
const forgotten = "others"

/** In milliseconds, by name. */
type Times = Map<string, { ms: number }>

interface Period {
  readonly startMs: number
  readonly byParty: Map<string, Times>
  longest: (Stretch & { readonly atMs: number }) | undefined
}

const periodFrom = (startMs: number): Period => ({
  startMs,
  byParty: new Map(),
  longest: undefined
})

export class TimeAccount {
  #previous: Period
  #current: Period

  constructor(nowMs: number) {
    this.#previous = periodFrom(nowMs)
    this.#current = periodFrom(nowMs)
  }

  add(party: string, service: string, ms: number, nowMs: number): void {
    this.#advance(nowMs)
    const period = this.#current
    const { byParty } = period
    if (byParty.size >= partiesMax && !byParty.has(party)) forgetLighterHalf(byParty)
    addTo(byParty, party, service, ms)
    if (ms > (period.longest?.ms ?? 0)) period.longest = { party, service, ms, atMs: nowMs }
  }

  /** Takes back a recent stretch whose length was not its handler's doing. */
  cancel({ ms, party, service }: Stretch): void {
    const cell = [this.#current, this.#previous]
      .map(({ byParty }) => byParty.get(party)?.get(service))
      .find((each) => each !== undefined && each.ms >= ms)
    if (cell !== undefined) cell.ms -= ms
  }

  usage(nowMs: number): Usage {
    this.#advance(nowMs)
    const [byParty, byService] = [new Map<string, Times>(), new Map<string, Times>()]
    let longest: Period["longest"]
    for (const period of [this.#previous, this.#current]) {
      if ((period.longest?.ms ?? 0) > (longest?.ms ?? 0)) longest = period.longest
      for (const [party, times] of period.byParty)
        for (const [service, { ms }] of times) {
          if (party !== forgotten) addTo(byParty, party, service, ms)
          addTo(byService, service, party, ms)
        }
    }
    const usage = {
      windowMs: nowMs - this.#previous.startMs,
      parties: topOf(byParty).map(([party, ms, service]) => ({ party, service, ms })),
      services: topOf(byService).map(([service, ms, party]) => ({ party, service, ms }))
    }
    if (longest === undefined) return usage
    const { atMs, ...stretch } = longest
    return { ...usage, longest: { ...stretch, agoMs: nowMs - atMs } }
  }

  #advance(nowMs: number): void {
    const periods = Math.floor((nowMs - this.#current.startMs) / periodMs)
    if (periods < 1) return
    const startMs = this.#current.startMs + periods * periodMs
    this.#previous = periods === 1 ? this.#current : periodFrom(startMs - periodMs)
    this.#current = periodFrom(startMs)
  }
}

const addTo = (table: Map<string, Times>, row: string, column: string, ms: number) => {
  let times = table.get(row)
  if (times === undefined) table.set(row, (times = new Map()))
  const cell = times.get(column)
  if (cell === undefined) times.set(column, { ms })
  else cell.ms += ms
}

/** Each row with its sum and its largest column, the largest sum first. */
const ranked = (table: Map<string, Times>) =>
  Array.from(table, ([row, times]) => {
    let [sumMs, largestMs, largest] = [0, -1, ""]
    for (const [column, { ms }] of times) {
      sumMs += ms
      if (ms > largestMs) [largestMs, largest] = [ms, column]
    }
    return [row, sumMs, largest] as const
  }).toSorted(([, one], [, other]) => other - one)

const topOf = (table: Map<string, Times>) => ranked(table).slice(0, topMax)

const forgetLighterHalf = (byParty: Map<string, Times>) => {
  for (const [party] of ranked(byParty).slice(partiesMax / 2)) {
    if (party === forgotten) continue
    for (const [service, { ms }] of byParty.get(party)!) addTo(byParty, forgotten, service, ms)
    byParty.delete(party)
  }
}
