/**
 * The stages of the tests. A test's Vitest tags decide its stage, and each test has exactly one.
 *
 *   first     `pnpm test-quick`: every test without a tag
 *   second    `pnpm test-long`: the slow tests, tagged `long`
 *   e2e       `pnpm test-e2e`: the slow tests of files tagged `e2e`, which drive programs or a browser
 *   repeats   `pnpm test-repeats`: the tests tagged `repeat`, which repeat another on a further seed or engine
 */
export const stages = {
  first: { title: "the first stage", command: "pnpm test" },
  second: { title: "the second stage", command: "pnpm test-long" },
  e2e: { title: "the end-to-end stage", command: "pnpm test-e2e" },
  repeats: { title: "the repeats", command: "pnpm test-repeats" }
} as const

export type Stage = keyof typeof stages

declare module "vitest" {
  interface ProvidedContext {
    readonly stage: Stage
  }
}

export const stageOf = (tags: ReadonlyArray<string>): Stage => {
  if (tags.includes("repeat")) return "repeats"
  if (!tags.includes("long")) return "first"
  return tags.includes("e2e") ? "e2e" : "second"
}
