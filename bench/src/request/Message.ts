/** The request payloads: one small object, or 100 objects whose schema also has checks on the values. */
import * as Schema from "effect/Schema"

export interface Message {
  readonly schema: Schema.Codec<object>
  readonly value: object
}

/** The default payload. */
export const person = {
  id: 123_456,
  name: "Ada Lovelace, Countess",
  email: "ada.lovelace@example.org",
  age: 36,
  active: true
}

export const Person = Schema.Struct({
  id: Schema.Number,
  name: Schema.String,
  email: Schema.String,
  age: Schema.Number,
  active: Schema.Boolean
})

const CheckedPerson = Schema.Struct({
  id: Schema.Number.check(Schema.isInt()),
  name: Schema.String.check(Schema.isMaxLength(100)),
  email: Schema.String.check(Schema.isPattern(/^[^@]+@[^@]+$/)),
  age: Schema.Number.check(Schema.isBetween({ minimum: 0, maximum: 150 })),
  active: Schema.Boolean
})

const messages = {
  person: { schema: Person, value: person },
  people: {
    schema: Schema.Struct({ people: Schema.Array(CheckedPerson) }),
    // All different: an encoding must not gain from repetition.
    value: {
      people: Array.from({ length: 100 }, (_, index) => ({
        ...person,
        id: person.id + index,
        name: `${person.name} ${index}`,
        email: `${index}.${person.email}`,
        age: index
      }))
    }
  }
} satisfies Readonly<Record<string, Message>>

/** The payload that `?message=` selects in `url`, the caller's `import.meta.url`. Default: `person`. */
export const messageOf = (url: string): Message =>
  new URL(url).searchParams.get("message") === "people" ? messages.people : messages.person
