/** Which language an operation needs, for callers and nodes. `languageGate.ts` enables a language. */
import * as Schema from "effect/Schema"
import type { Operation } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import { InvalidCommand } from "@distri/store/command/Refusal"

/** The lowest language in which the operation can run. In language 1, it may do without its schema checks. */
export const requiredLanguage = (operation: Operation): number => {
  const language = Language.of(operation)
  return language === 2 ? Language.of(Language.withoutSchemaChecks(operation)) : language
}

/** Keeps a payload from a service of `language` if an older node would silently drop a part of it (WR15). */
export const checkLanguage = <A>(language: number, languageOf: (payload: A) => number) =>
  Schema.makeFilter<A>(
    (payload) => languageOf(payload) <= language || "send this with documents.execute"
  )

/** The error for an operation that the `outdated` nodes cannot apply. Each item is a node and a reason. */
export const upgradeNeeded = (operation: Operation, outdated: ReadonlyArray<string>) => {
  const language = Language.of(operation)
  // `reads` is the field that makes a batch a transaction, which is what its caller knows it as.
  const isTransaction =
    language === 2 && operation._tag === "Batch" && operation.reads !== undefined
  // Schema checks are named last, as the caller did not write them.
  const feature =
    Language.newFeatureOf(Language.withoutSchemaChecks(operation), language - 1) ??
    Language.newFeatureOf(operation, language - 1)
  return new InvalidCommand({
    path: "language",
    issue: `${isTransaction ? "a transaction" : `"${feature}"`} needs language ${language} on every node, but ${outdated.join(", ")}. Upgrade or remove these nodes. Nothing was written`
  })
}

/** Its path is not `language`, at which a call would go to another node. */
export const emptyListsNeedLanguage4 = (outdated: ReadonlyArray<string>) =>
  new InvalidCommand({
    path: "",
    issue: `a second document with an empty list under a unique index needs language 4 on every node, but ${outdated.join(", ")}. Upgrade these nodes, or remove their option; until then leave the field out. Nothing was written`
  })

export const isLanguageTooOld = (error: unknown): boolean =>
  error instanceof InvalidCommand && error.path === "language"
