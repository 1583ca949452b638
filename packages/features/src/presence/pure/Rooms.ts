/**
 * Keeps the rooms of one presence on one node, and decides what the other nodes are told.
 *
 * A room's **holder** is the first node in its order (`Rank.ts`). A node with entries and the holder each tell the other
 * their **part**: all entries that they have from elsewhere. A part replaces the last, is repeated, and expires. So
 * nothing is handed over, and a lost or late message does no lasting harm (RM5).
 *
 * While nodes disagree on who is there, one that is taken for the holder passes the parts on to its own. Each step
 * goes up in the order, so there is no circle.
 */
import { ranked } from "../../node/Rank.ts"

export const entriesMax = 100
const [repeatMs, expiryMs] = [3000, 10_000]
/** How long the part of a lost node or a former holder stays, so that its entries can arrive by another way. */
const graceMs = 1000

/** Of two with one `key`, the later `attempt` counts, and then the later `serial`. */
export interface Entry {
  readonly key: string
  readonly attempt: number
  readonly serial: number
  readonly joinedAtMs: number
  readonly json: string
}

/** As JSON, a wire format. `asks`: for the receiver's part. `isLast`: the sender has left, or has another holder. */
export interface Message {
  readonly room: string
  readonly entries: ReadonlyArray<Entry>
  readonly asks: boolean
  readonly isLast: boolean
}

interface Part extends Message {
  /** Its node takes this one for the holder. */
  readonly isFromBelow: boolean
  readonly heardAtMs: number
  validAtMs: number
}

interface Room<Seat> {
  readonly id: string
  readonly own: Map<Seat, Entry>
  readonly parts: Map<string, Part>
  holder: string
  /** This node is the holder, or has heard from it. */
  isKnown: boolean
  repeatAtMs?: number
  all?: ReadonlyMap<string, Entry> | undefined
}

export interface Outputs<Seat> {
  /** `node` needs the result of `messageFor`. */
  readonly send: (node: string, room: string) => void
  /** The result of `entriesOf` may have changed. */
  readonly show: (seat: Seat) => void
}

/** A `Seat` is a stream that this node serves. */
export class Rooms<Seat> {
  readonly #rooms = new Map<string, Room<Seat>>()
  readonly #self: string
  readonly #outputs: Outputs<Seat>
  #nodes: ReadonlyArray<string> = []

  constructor(self: string, outputs: Outputs<Seat>) {
    this.#self = self
    this.#outputs = outputs
  }

  get size(): number {
    return this.#rooms.size
  }

  put(id: string, seat: Seat, entry: Entry): void {
    const room = this.#open(id)
    room.own.set(seat, entry)
    this.#changed(room)
  }

  remove(id: string, seat: Seat): void {
    const room = this.#rooms.get(id)
    if (room?.own.delete(seat)) this.#changed(room)
  }

  /** By key. Undefined until the holder has answered. */
  entriesOf(id: string): ReadonlyMap<string, Entry> | undefined {
    const room = this.#rooms.get(id)
    return room?.isKnown ? (room.all ??= merge(room)) : undefined
  }

  messageFor(node: string, id: string): Message {
    const room = this.#rooms.get(id)
    return {
      room: id,
      entries: room ? Array.from(merge(room, node).values()) : [],
      asks: room?.holder === node && !room.isKnown,
      isLast: room === undefined || !isLinked(room, node)
    }
  }

  receive(node: string, message: Message, nowMs: number): void {
    const { asks, entries, room: id } = message
    const isFromBelow = ranked([node, this.#self], id)[0] === this.#self
    if (!isFromBelow && this.#rooms.get(id)?.holder !== node) return
    const room = this.#open(id)
    const before = room.parts.get(node)
    room.parts.set(node, { ...message, isFromBelow, heardAtMs: nowMs, validAtMs: nowMs })
    if (asks || (isFromBelow && before === undefined)) this.#outputs.send(node, id)
    if (room.isKnown && before && areSame(before.entries, entries)) return
    room.isKnown ||= !isFromBelow
    this.#changed(room, node)
  }

  /** `nodes` are ready, and offer this presence. */
  setNodes(nodes: ReadonlyArray<string>): void {
    if (nodes.join() === this.#nodes.join()) return
    this.#nodes = nodes
    for (const room of this.#rooms.values()) {
      const place = this.#place(room.id)
      if (place.holder === room.holder) continue
      this.#tell(room)
      this.#changed(Object.assign(room, place))
    }
  }

  tick(nowMs: number): void {
    for (const room of this.#rooms.values()) {
      for (const [node, part] of room.parts) {
        if (!part.isLast && isLinked(room, node) && this.#nodes.includes(node))
          part.validAtMs = nowMs
        if (nowMs < part.validAtMs + graceMs && nowMs < part.heardAtMs + expiryMs) continue
        room.parts.delete(node)
        this.#changed(room)
      }
      if (nowMs < (room.repeatAtMs ??= nowMs + repeatMs)) continue
      room.repeatAtMs = nowMs + repeatMs
      this.#tell(room)
    }
  }

  #place(id: string) {
    const holder = ranked([this.#self, ...this.#nodes], id)[0]!
    return { holder, isKnown: holder === this.#self }
  }

  #open(id: string): Room<Seat> {
    if (!this.#rooms.has(id))
      this.#rooms.set(id, { id, own: new Map(), parts: new Map(), ...this.#place(id) })
    return this.#rooms.get(id)!
  }

  #changed(room: Room<Seat>, source?: string): void {
    room.all = undefined
    if (room.own.size === 0 && !Array.from(room.parts.values()).some((part) => part.isFromBelow))
      this.#rooms.delete(room.id)
    this.#tell(room, source)
    for (const seat of room.own.keys()) this.#outputs.show(seat)
  }

  #tell(room: Room<Seat>, except?: string): void {
    for (const node of [room.holder, ...room.parts.keys()])
      if (node !== except && node !== this.#self && isLinked(room, node))
        this.#outputs.send(node, room.id)
  }
}

const isLinked = ({ holder, parts }: Room<unknown>, node: string) =>
  node === holder || parts.get(node)?.isFromBelow === true

const compare = (one: Entry, other: Entry) =>
  one.attempt - other.attempt || one.serial - other.serial

const areSame = (some: ReadonlyArray<Entry>, others: ReadonlyArray<Entry>) =>
  some.length === others.length &&
  some.every((one, at) => one.key === others[at]!.key && compare(one, others[at]!) === 0)

/** Keeps those that joined first, so all nodes agree on who is one too many (RM4). */
const merge = ({ own, parts }: Room<unknown>, except?: string): ReadonlyMap<string, Entry> => {
  const latest = new Map<string, Entry>()
  const add = (entry: Entry) => {
    const known = latest.get(entry.key)
    if (known === undefined || compare(entry, known) > 0) latest.set(entry.key, entry)
  }
  own.forEach(add)
  for (const [node, { entries }] of parts) if (node !== except) entries.forEach(add)
  if (latest.size <= entriesMax) return latest
  const inOrder = Array.from(latest).toSorted(
    ([, one], [, other]) => one.joinedAtMs - other.joinedAtMs || (one.key < other.key ? -1 : 1)
  )
  return new Map(inOrder.slice(0, entriesMax))
}
