/** Runs before each test file, and skips the tests that `plan.ts` gives to another stage. */
import { beforeEach, inject, type RunnerTask, type RunnerTestCase } from "vitest"
import { type Stage, stagesOf } from "./plan.ts"

declare module "vitest" {
  interface ProvidedContext {
    readonly stage: Stage
  }
}

const testsOf = (task: RunnerTask): ReadonlyArray<RunnerTestCase> =>
  task.type === "test" ? [task] : task.tasks.flatMap(testsOf)

const plan = new Map<RunnerTask, Stage>()

beforeEach(({ skip, task }) => {
  if (!plan.has(task)) {
    const tests = testsOf(task.file).filter(({ mode }) => mode === "run")
    const names = tests.map(({ fullTestName }) => fullTestName)
    for (const [at, stage] of stagesOf(task.file.name, names).entries()) plan.set(tests[at]!, stage)
  }
  if (plan.get(task) !== inject("stage")) skip()
})
