/** The documents that all compared databases hold: about 290 bytes each. */

export type Person = {
  readonly _id: string
  readonly name: string
  readonly age: number
  readonly city: string
  readonly active: boolean
  readonly address: { readonly street: string; readonly zip: number }
  readonly tags: ReadonlyArray<string>
  readonly note: string
}

export const idOf = (index: number): string => `person-${String(index).padStart(8, "0")}`

/** Every 10 consecutive people share a city. */
export const makePerson = (index: number): Person => ({
  _id: idOf(index),
  name: `name ${index % 1000}`,
  age: index % 97,
  city: `city ${Math.floor(index / 10)}`,
  active: index % 3 === 0,
  address: { street: `${index} Long Street`, zip: index % 13 },
  tags: [`tag-${index % 5}`, "everyone"],
  note: "a few words about this person, as programs keep them, to make it as long as usual"
})

/** The number of documents in the comparisons with other databases. */
export const documentCount = 100_000

/** The number of documents in the read benchmarks of `../log`: enough to exceed a processor cache. */
export const readDocumentCount = 10_000

export const makePeople = (count: number): ReadonlyArray<Person> =>
  Array.from({ length: count }, (_, index) => makePerson(index))

/** The filter of the scans: a range, an equality on a nested field, and `$in` on an array. */
export const scanFilter = {
  age: { $gte: 18, $lt: 65 },
  "address.zip": 7,
  tags: { $in: ["tag-3", "tag-4"] }
}

/** Returns a pseudo-random integer below `bound` (MINSTD). The sequence is the same in every run. */
export const randomBelow = (() => {
  let state = 1
  return (bound: number) => (state = (state * 48_271) % 2_147_483_647) % bound
})()

/**
 * A prefix of a random person's street, in upper case. Ignoring case, only one of `count` streets contains
 * it: its number is in the upper half, so no other street's number ends with it.
 */
export const randomStreet = (count: number): string => `${count / 2 + randomBelow(count / 2)} LONG`
