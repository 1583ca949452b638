/**
 * Turns a handler that does not fit its service into a compile error of one line, which names the field (FN46).
 * TypeScript's own error would explain, over twenty lines, how two iterators differ.
 *
 * A method takes two further type parameters, which are both inferred from what the handler returns:
 *
 * ```ts
 * <Got = never, Fit extends Wanted = never>(this: Explained<Got, Fit, ...>, handler: () => Wanted & Seen<Got, Fit>)
 * ```
 *
 * If the handler is right, they are the same type, also in generic code. If not, `Fit` falls back to its
 * constraint, and the type of `this` becomes a sentence. TypeScript checks `this` first, and stops there.
 */
import type * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"

/** Lets TypeScript infer both parameters. It is `unknown` afterwards, so it changes no check and no literal. */
export type Seen<Got, Fit> = Inferred<Got> & Inferred<Fit>

type Inferred<A> = [A] extends [unknown] ? unknown : A

/** For `this`. `Name` is what the sentence calls the value, and `Next` explains a further function. */
export type Explained<
  Got,
  Fit,
  Success,
  Error,
  Name extends string = "the result",
  Next = unknown
> = NoInfer<[Got] extends [Fit] ? Next : OrUnknown<OfSteps<Got, Success, Error, Name>>>

/** The same for a plain service, whose handler returns an Effect or a Stream, and is no generator. */
export type ExplainedPlain<Got, Fit, Success, Error> = NoInfer<
  [Got] extends [Fit] ? unknown : OrUnknown<OfPlain<Got, Success, Error>>
>

/** In the place of a Layer. Of a bare `Sentence`, an error would say only that a string is no Layer. */
export type Refused<Sentence extends string> = Sentence & { readonly refused: Sentence }

/** Without a sentence, TypeScript reports the handler itself. */
type OrUnknown<Sentence> = [Sentence] extends [never] ? unknown : Sentence

type OfSteps<Got, Success, Error, Name extends string> =
  Got extends PromiseLike<unknown>
    ? "this function is async; write function* for async, and yield* for await"
    : Got extends Effect.Effect<infer A, infer E, unknown>
      ? Mismatch<A, Success, Name> | Undeclared<E, Error>
      : Got extends Generator<infer Y, infer A, never>
        ? Mismatch<A, Success, Name> | Undeclared<Effect.Error<Y>, Error>
        : "this function returns no Effect; write function*, or Effect.succeed(...) around its result"

type OfPlain<Got, Success, Error> =
  Got extends Effect.Effect<infer A, infer E, unknown>
    ? Mismatch<A, Success, "the result"> | Undeclared<E, Error>
    : Got extends Stream.Stream<infer A, infer E, unknown>
      ? Mismatch<A, Success, "an item"> | Undeclared<E, Error>
      : Got extends Generator<unknown, unknown, never>
        ? "the handler of a plain service is no generator; write Effect.fn(...) around it"
        : Got extends PromiseLike<unknown>
          ? "the handler is async; write Effect.fn(function* () { ... }), and yield* for await"
          : never

type Undeclared<E, Declared> = E extends Declared
  ? never
  : `it can fail with ${E extends { readonly _tag: infer Tag extends string } ? Tag : KindOf<E>}; catch that, or declare it in the option error`

/** A sentence for each place at which `A` is no `Wanted`. `Depth` ends the search in a recursive type. */
type Mismatch<
  A,
  Wanted,
  Name extends string,
  Path extends string = "",
  Depth extends string = ""
> = Depth extends "........"
  ? never
  : 0 extends 1 & A
    ? never
    : A extends Wanted
      ? never
      : A extends Error & Effect.Effect<never, unknown>
        ? `${Place<Name, Path>} is an error; to fail with it, write yield* before it`
        : A extends Effect.Effect<unknown, unknown, unknown> | Generator<unknown, unknown, never>
          ? `${Place<Name, Path>} is an Effect; write yield* before it`
          : [KindOf<A>, OfKind<Wanted, KindOf<A>>] extends [infer Kind extends string, infer Like]
            ? [Like] extends [never]
              ? `${Place<Name, Path>} is ${Kind}, ${Instead<KindOf<NonNullable<Wanted>>>}`
              : Kind extends "a list"
                ? Mismatch<ItemOf<A>, ItemOf<Like>, Name, `${Path}[]`, `${Depth}.`>
                : Kind extends "an Option"
                  ? Mismatch<ValueOf<A>, ValueOf<Like>, Name, Joined<Path, "value">, `${Depth}.`>
                  : Kind extends "an object"
                    ? OfFields<A, Tagged<Like, A>, Name, Path, `${Depth}.`>
                    : `${Place<Name, Path>} has a value that its schema does not allow`
            : never

/** Each of several kinds would make a sentence of its own. */
type Instead<Kind extends string, All = Kind> = [Kind] extends [never]
  ? "but must be nothing"
  : Kind extends unknown
    ? [All] extends [Kind]
      ? `but must be ${Kind}`
      : "which its schema does not allow"
    : never

type OfFields<
  A,
  Wanted,
  Name extends string,
  Path extends string,
  Depth extends string
> = Wanted extends unknown
  ? [{}, keyof A & keyof Wanted] extends [Wanted, never]
    ? `${Name} has the unknown field ${Joined<Path, keyof A & string>}`
    : {
        [Key in keyof Wanted & string]: Key extends keyof A
          ? Mismatch<A[Key], Wanted[Key], Name, Joined<Path, Key>, Depth>
          : {} extends Pick<Wanted, Key>
            ? never
            : `${Name} lacks the field ${Joined<Path, Key>}`
      }[keyof Wanted & string]
  : never

/** The members of a union that have the tag of `A`, or else all. */
type Tagged<Wanted, A> = A extends { readonly _tag: infer Tag }
  ? [Extract<Wanted, { readonly _tag: Tag }>] extends [never]
    ? Wanted
    : Extract<Wanted, { readonly _tag: Tag }>
  : Wanted

type OfKind<Wanted, Kind> = Wanted extends unknown
  ? KindOf<Wanted> extends Kind
    ? Wanted
    : never
  : never

type ItemOf<List> = List extends ReadonlyArray<infer Item> ? Item : never

type ValueOf<Option> = Option extends { readonly value: infer Value } ? Value : never

type Joined<Path extends string, Key extends string> = Path extends "" ? Key : `${Path}.${Key}`

type Place<Name extends string, Path extends string> = Path extends ""
  ? Name
  : `the field ${Path} of ${Name}`

type Kinds =
  | [string, "a string"]
  | [number, "a number"]
  | [bigint, "a bigint"]
  | [boolean, "a boolean"]
  | [null, "null"]
  | [void, "undefined"]
  | [Date, "a Date"]
  | [Uint8Array, "bytes"]
  | [ReadonlyArray<unknown>, "a list"]
  | [{ readonly _tag: "Some" | "None" }, "an Option"]

type KindOf<A> = A extends Kinds[0] ? NameOf<A, Kinds> : A extends object ? "an object" : "unknown"

type NameOf<A, Kind extends Kinds> = Kind extends unknown
  ? A extends Kind[0]
    ? Kind[1]
    : never
  : never
