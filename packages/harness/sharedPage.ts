/** Runs several browser tests on one fixture and one Chromium. Each test gets a page with its own storage. */
import { afterAll, assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { openBeside, openPage, type Page, skipIfMissing, watch } from "./chromium.ts"
import { skipOrFail } from "./missingProgram.ts"

export const actionsOn = (page: Page) => ({
  shows: (selector: string, hasText: string | RegExp) =>
    page.locator(selector, { hasText }).first().waitFor(),
  press: (name: string) =>
    page
      .locator(`:is(button, a):text-is(${JSON.stringify(name)})`)
      .first()
      .press("Enter"),
  field: (name: string) => page.getByLabel(name, { exact: true })
})

type Given<A> = A & ReturnType<typeof actionsOn> & { readonly page: Page }

/** The fixture starts with the first test that runs, and ends with the suite. `missing` is a program that it lacks. */
export const withSharedPage = <A extends object, E>(
  fixture: Effect.Effect<A, E, Scope.Scope>,
  missing?: string
) => {
  const scope = Scope.makeUnsafe()
  const start = Effect.all([fixture, openPage], { concurrency: 2 })
  const shared = Effect.runSync(Effect.cached(Scope.provide(start, scope)))
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)), 60_000)
  return (name: string, body: (given: Given<A>) => Promise<void>) =>
    it.live(`${name}`, (context) => {
      skipIfMissing(context)
      skipOrFail(context, missing)
      return Effect.gen(function* () {
        const [given, first] = yield* shared
        const page = yield* Effect.acquireRelease(
          Effect.promise(() => openBeside(first.page, { timezoneId: "Europe/Berlin" })),
          (page) => Effect.promise(() => page.context().close())
        )
        const problems = yield* watch(page)
        yield* Effect.promise(async () => {
          await page.emulateMedia({ reducedMotion: "reduce" })
          await body({ ...given, ...actionsOn(page), page })
        })
        assert.isEmpty(problems)
      }).pipe(Effect.scoped)
    })
}
