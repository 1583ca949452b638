/**
 * The Vitest reporter of a stage: progress, failures and a summary. Vitest's own summary would count the tests of the
 * other stages as skipped. Here, a skipped test is one whose prerequisite is missing.
 */
import {
  MinimalReporter,
  type TestCase,
  type TestModule,
  type TestSpecification
} from "vitest/node"
import { type Stage, stageOf, stages } from "./stages.ts"

const secondsOf = (test: TestCase) => (test.diagnostic()?.duration ?? 0) / 1000

const nameOf = ({ fullName, module }: TestCase) => `${module.relativeModuleId} > ${fullName}`

const timeOf = (test: TestCase) => `${secondsOf(test).toFixed(1).padStart(6)} s  ${nameOf(test)}`

const isNearTimeout = (test: TestCase) =>
  3000 * secondsOf(test) > (test.options.timeout || Infinity)

/** The reason of a test that has skipped itself, or else its name. */
const whySkipped = (test: TestCase) => {
  const result = test.result()
  return (result.state === "skipped" && result.note) || nameOf(test)
}

export default class extends MinimalReporter {
  private total = 0
  private ended = 0

  override onTestRunStart(files: ReadonlyArray<TestSpecification>) {
    super.onTestRunStart(files)
    this.total = files.length
  }

  override onTestModuleEnd(module: TestModule) {
    super.onTestModuleEnd(module)
    this.ended += 1
    if (this.ended % 100 === 0) this.log(`${this.ended} of ${this.total} test files`)
  }

  override reportTestSummary(_: unknown, errors: ReadonlyArray<unknown>) {
    const { stage } = this.ctx.getProvidedContext()
    const { testNamePattern } = this.ctx.config
    const modules = this.ctx.state.getTestModules()
    const tests = modules
      .flatMap(({ children }) => [...children.allTests()])
      .filter(({ fullName }) => testNamePattern?.test(fullName) ?? true)
    const testsOf = (one: string) => tests.filter(({ tags }) => stageOf(tags) === one)

    if (testsOf(stage).length > 0) this.reportStage(stage, testsOf(stage))
    else if (modules.every((module) => module.ok())) {
      this.error(`No test of this stage was selected. "pnpm unit FILE" runs those of all stages`)
      process.exitCode = 1
    }
    for (const [other, { command, title }] of Object.entries(stages)) {
      const { length } = testsOf(other)
      if (other !== stage && length > 0) this.log(`${length} more run in ${title}: ${command}`)
    }
    // A file can fail without a failed test: when it is imported, or in a hook.
    for (const module of modules) if (!module.ok()) this.log(`FAILED: ${module.relativeModuleId}`)
    if (errors.length > 0) this.log(`FAILED: ${errors.length} unhandled errors`)
  }

  private reportStage(stage: Stage, tests: ReadonlyArray<TestCase>) {
    const withState = (state: string) => tests.filter((test) => test.result().state === state)
    this.log("\nThe slowest tests:")
    for (const test of tests.toSorted((a, b) => secondsOf(b) - secondsOf(a)).slice(0, 5))
      this.log(timeOf(test))

    const atRisk = tests.filter(isNearTimeout)
    if (atRisk.length > 0) this.log("\nA busier machine may exceed the timeout of:")
    for (const test of atRisk) this.log(timeOf(test))

    const reasons = withState("skipped").map(whySkipped)
    if (reasons.length > 0) this.log("\nSkipped:")
    for (const reason of new Set(reasons))
      this.log(`${String(reasons.filter((one) => one === reason).length).padStart(6)} x  ${reason}`)

    const counts = ["passed", "failed", "skipped"].map(
      (state) => `${withState(state).length} ${state}`
    )
    const seconds = Math.round((this.end - this.start) / 1000)
    this.log(`\nTests of ${stages[stage].title}: ${counts.join(", ")}, in ${seconds} s`)
  }
}
