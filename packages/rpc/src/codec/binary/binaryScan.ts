/**
 * Measures a message in Effect's `SchemaBinary` against `ValueLimits.ts`, in one pass that builds no value.
 *
 * Effect's decoder cannot be stopped half way. It reads an integer of any length in quadratic time, allocates
 * an array by its declared count, and parses embedded JSON of any depth.
 *
 * **Gotchas**
 *
 * Every value lies in a region of known length. After an error the scan goes on at the end of that region,
 * because the decoder may skip what we take for an error, and then read the rest.
 */
import type * as SchemaAST from "effect/SchemaAST"
import * as BinaryLayout from "./binaryLayout.ts"
import { type Layout, type List, type Struct, unknownField } from "./binaryLayout.ts"
import { smallBytesMax } from "../values/DecodeBudget.ts"
import * as Limits from "../values/ValueLimits.ts"
import { containerBytes, memberBytes } from "../values/ValueLimits.ts"

/**
 * Returns a function that gives the estimated heap of a message's value, or the limit that it exceeds. It stops
 * as soon as the estimate is over `sizeMax`.
 */
export const measurerOf = (ast: SchemaAST.AST, profile?: Limits.Profile) => {
  let layout: Layout | undefined
  return (bytes: Uint8Array, sizeMax = Infinity): number | Limits.Excess => {
    const scan = new Scan(bytes, profile ?? Limits.profileOf(ast), sizeMax)
    scan.frame((layout ??= BinaryLayout.make(ast)))
    // The decoder has the better message, and may give it if that costs little.
    const isRefused = scan.isMalformed && scan.size > smallBytesMax && scan.size <= sizeMax
    return scan.excess ?? (isRefused ? `${bytes.length} malformed bytes` : scan.size)
  }
}

/** Seven bits a byte, and one bit for the sign. The decoded number is checked exactly. */
const varintBytesMax = Math.ceil((Limits.digitsMax * Math.log2(10) + 1) / 7)

/** How a field's value is written, by the low three bits of its tag. */
const [sized, varint, fixed64, decimal, fixed32] = [0, 1, 2, 5, 6]

/**
 * In an array of structs, a text or key that repeats is an index into the earlier ones of its field. This lists
 * the length of each text, or the offset and length of each key.
 */
type Earlier = Array<number>

const utf8 = new TextDecoder()

/** @internal */
export class Scan {
  readonly #bytes: Uint8Array
  readonly #profile: Limits.Profile
  readonly #sizeMax: number
  #at = 0
  #end: number
  #depth = 0
  size = 0
  excess: Limits.Excess | undefined
  isMalformed = false

  constructor(bytes: Uint8Array, profile: Limits.Profile, sizeMax: number) {
    this.#sizeMax = sizeMax
    this.#bytes = bytes
    this.#profile = profile
    this.#end = bytes.length
  }

  frame(layout: Layout): void {
    const length = this.#varint()
    this.#skip(1) // The version of the format.
    this.#region(length - 1, layout)
  }

  get #hasMore(): boolean {
    return this.#at < this.#end && this.excess === undefined && this.size <= this.#sizeMax
  }

  #skip(length: number): void {
    if (length < 0 || length > this.#end - this.#at) this.#abandonRegion()
    else this.#at += length
  }

  #abandonRegion(): void {
    this.isMalformed = true
    this.#at = this.#end
  }

  #byte(): number {
    if (this.#at < this.#end) return this.#bytes[this.#at++]!
    this.isMalformed = true
    return 0
  }

  /** The result is exact below 2^53. */
  #varint(): number {
    let value = 0
    for (let length = 1, scale = 1; length <= varintBytesMax; length++) {
      const byte = this.#byte()
      value += (byte & 127) * scale
      if (length < 10) scale *= 128
      if (byte > 127) continue
      // The decoder makes a copy of the number for each byte, so many long numbers count as a large message.
      if (length > 10) this.size += (length * length) >> 4
      return value
    }
    this.excess = Limits.tooManyDigits
    return 0
  }

  /** Narrows the scan to the next `length` bytes. Pass the result to `#leave`. */
  #enter(length: number): number {
    const outerEnd = this.#end
    if (length < 0 || length > outerEnd - this.#at) this.#abandonRegion()
    else this.#end = this.#at + length
    return outerEnd
  }

  #leave(outerEnd: number): void {
    if (this.#at < this.#end) this.#abandonRegion()
    this.#end = outerEnd
  }

  #region(length: number, layout: Layout, earlier?: Earlier): void {
    const outerEnd = this.#enter(length)
    this.#value(layout, earlier)
    this.#leave(outerEnd)
  }

  /** Scans a value that fills the rest of the region. */
  #value(layout: Layout, earlier?: Earlier): void {
    switch (layout._tag) {
      case "Union": {
        const kind = this.#byte()
        const member =
          kind === BinaryLayout.variantKind
            ? layout.variants.get(this.#uint32())
            : layout.byKind.get(kind)
        return member === undefined ? this.#abandonRegion() : this.#value(member)
      }
      case "Reasons":
        for (let count = this.#varint(); count > 0 && this.#hasMore; count--)
          this.#region(this.#varint(), layout.reason)
        return
      case "Choice":
      case "List":
      case "Struct":
        if (!this.#descend()) return
        if (layout._tag === "Struct") this.#struct(layout, earlier)
        else if (layout._tag === "List") this.#list(layout, earlier)
        else this.#value(layout.members[this.#byte()] ?? unknownField)
        return void this.#depth--
      case "Int":
        return void this.#varint()
      case "Big":
        return this.#bigNumber(layout.kind)
      default:
        this.#leaf(layout)
        this.#at = this.#end
    }
  }

  #uint32(): number {
    return (this.#byte() | (this.#byte() << 8) | (this.#byte() << 16) | (this.#byte() << 24)) >>> 0
  }

  #descend(): boolean {
    this.size += containerBytes
    if (this.#depth === Limits.depthMax) this.excess = Limits.tooDeep
    else this.#depth++
    return this.excess === undefined
  }

  #bigNumber(kind: number): void {
    this.size += kind === BinaryLayout.durationKind ? 2 * containerBytes : containerBytes
    const isInfinite = kind === BinaryLayout.durationKind && this.#byte() !== 0
    if (!isInfinite) this.#varint()
    if (kind === BinaryLayout.bigDecimalKind && this.#varint() > 2 * Limits.scaleMax)
      this.excess = Limits.tooManyDigits
  }

  #leaf({ _tag }: Layout): void {
    const length = this.#end - this.#at
    if (_tag === "Bytes") this.size += Limits.byteArrayBytes
    else if (_tag === "Json") {
      const measured = Limits.measureJson(this.#text(length), Limits.plainJson, this.#depth)
      if (typeof measured === "number") this.size += measured
      else this.excess = measured
    } else if (_tag === "Text") {
      this.size += memberBytes + length
      const mayBeNumber = this.#profile.parsesNumbers && length > Limits.digitsMax
      if (mayBeNumber && Limits.isLongNumber(this.#text(length))) this.excess = Limits.tooManyDigits
    }
  }

  #text(length: number): string {
    return utf8.decode(this.#bytes.subarray(this.#at, Math.min(this.#at + length, this.#end)))
  }

  #struct(struct: Struct, earlierKeys?: Earlier): void {
    while (this.#hasMore) {
      const tag = this.#varint()
      const id = Math.floor(tag / 8)
      if (id === 0) this.#entries(this.#varint(), struct, earlierKeys)
      else this.#field(tag % 8, struct.fields.get(id) ?? unknownField)
    }
  }

  #field(form: number, layout: Layout): void {
    this.size += memberBytes
    if (form === sized) this.#region(this.#varint(), layout)
    if (form === varint || form === decimal) this.#varint()
    if (form === decimal) this.#varint()
    if (form === fixed64 || form === fixed32) this.#skip(form === fixed64 ? 8 : 4)
  }

  /** The entries of a record. */
  #entries(length: number, { others }: Struct, earlierKeys?: Earlier): void {
    const outerEnd = this.#enter(length)
    while (this.#hasMore) {
      const code = this.#varint()
      const head = earlierKeys === undefined ? code : Math.floor(code / 2)
      const keyLength = Math.floor(head / 8)
      const isRepeat = earlierKeys !== undefined && code % 2 === 1
      const keyAt = isRepeat ? (earlierKeys[2 * keyLength] ?? 0) : this.#at
      const keyBytes = isRepeat ? (earlierKeys[2 * keyLength + 1] ?? 0) : keyLength
      if (!isRepeat) {
        earlierKeys?.push(keyAt, keyBytes)
        this.#skip(keyBytes)
      }
      this.size += containerBytes + keyBytes
      const signature =
        others.length > 1
          ? others.find(({ hasKey }) =>
              hasKey(utf8.decode(this.#bytes.subarray(keyAt, keyAt + keyBytes)))
            )
          : others[0]
      this.#field(head % 8, signature?.layout ?? unknownField)
    }
    this.#leave(outerEnd)
  }

  #list({ elements, hasCount, hasOptional, rest }: List, earlier?: Earlier): void {
    const count = hasCount ? this.#varint() : elements.length
    this.size += count * this.#profile.itemBytes
    const item = rest.length === 1 ? rest[0] : undefined
    if (item?._tag === "Struct" && !hasOptional && elements.every((each) => each === item))
      return this.#rows(count, item)
    const uniform = elements.length === 0 ? item : undefined
    if (uniform?._tag === "Number") return this.#numbers(count)
    if (uniform?._tag === "Plain" && uniform.width !== undefined)
      return this.#skip(count * uniform.width)
    const tailAt = count - rest.length + 1
    for (let index = 0; index < count && this.excess === undefined; index++) {
      const slot = elements[index] ?? rest[Math.max(0, index - tailAt + 1)] ?? unknownField
      const width = slot._tag === "Plain" ? slot.width : undefined
      if (width === 0 && index >= elements.length && index < tailAt) index = tailAt - 1
      else if (width !== 0 && !this.#hasMore) return this.#abandonRegion()
      else if (slot._tag === "Int") this.#varint()
      else if (earlier !== undefined && uniform?._tag === "Text") this.#repeatable(slot, earlier)
      else this.#region(width ?? this.#varint(), slot)
    }
  }

  #numbers(count: number): void {
    const areFloats = this.#byte() === 0
    if (areFloats) return this.#skip(8 * count)
    for (; count > 0 && this.#hasMore; count--) this.#varint()
    if (count > 0) this.#abandonRegion()
  }

  /** An array of structs. A row lists the ids of its fields, or refers to an earlier row with the same. */
  #rows(count: number, struct: Struct): void {
    if (count === 0 || !this.#descend()) return
    const shapes: Array<Array<number>> = []
    const earlierById = new Map<number, Earlier>()
    for (; count > 0 && this.#hasMore; count--) {
      this.size += containerBytes
      const outerEnd = this.#enter(this.#varint())
      const code = this.#varint()
      if (code === 0) shapes.push([])
      const shape = shapes[code === 0 ? shapes.length - 1 : code - 1] ?? []
      const fieldsMax = code === 0 ? Infinity : shape.length
      for (let index = 0; index < fieldsMax && this.#hasMore; index++) {
        const id = (shape[index] ??= this.#varint())
        const layout = struct.fields.get(id)
        if (layout !== undefined && !earlierById.has(id)) earlierById.set(id, [])
        this.size += memberBytes
        if (id !== 0) this.#repeatable(layout ?? unknownField, earlierById.get(id) ?? [])
        else this.#rowEntries(struct)
      }
      this.#leave(outerEnd)
    }
    if (count > 0) this.#abandonRegion()
    this.#depth--
  }

  #rowEntries(struct: Struct): void {
    const code = this.#varint()
    if (code % 2 === 0) this.#entries(code / 2, struct)
  }

  /** A repeated text counts in full: its next encoding, such as JSON, may not share it. */
  #repeatable(layout: Layout, earlier: Earlier): void {
    const code = this.#varint()
    if (code % 2 === 1) return void (this.size += earlier[(code - 1) / 2] ?? 0)
    if (layout._tag === "Text") earlier.push(code / 2)
    this.#region(code / 2, layout, earlier)
  }
}
