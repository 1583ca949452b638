/** A Vitest reporter that tells how far a stage has come, and at its end where the time went. */
import type { Reporter, TestModule, TestSpecification } from "vitest/node"

const secondsOf = (module: TestModule) => {
  const { collectDuration, duration } = module.diagnostic()
  return (collectDuration + duration) / 1000
}

const hasRun = ({ children }: TestModule) =>
  [...children.allTests()].some((test) => test.result().state !== "skipped")

export default class implements Reporter {
  private total = 0
  private ended = 0

  onTestRunStart(files: ReadonlyArray<TestSpecification>) {
    this.total = files.length
  }

  onTestModuleEnd(module: TestModule) {
    this.ended += 1
    if (module.state() === "failed") console.log(`FAILED: ${module.relativeModuleId}`)
    if (this.ended % 100 === 0) console.log(`${this.ended} of ${this.total} test files`)
  }

  onTestRunEnd(modules: ReadonlyArray<TestModule>) {
    if (!modules.some(hasRun)) {
      console.error(
        `No test of this stage was chosen. "pnpm unit FILE -t ." runs those of all stages`
      )
      process.exitCode = 1
      return
    }
    console.log("The slowest files:")
    for (const module of modules.toSorted((a, b) => secondsOf(b) - secondsOf(a)).slice(0, 5))
      console.log(`${secondsOf(module).toFixed(0).padStart(5)} s  ${module.relativeModuleId}`)
  }
}
