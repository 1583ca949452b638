import { assert, describe, it } from "@effect/vitest"
import { decide, type Facts, type Path, type Steps } from "../../src/mutations/pure/EndPolicy.ts"

/** A successful run that nothing holds up. */
const ordinary: Facts = {
  hasPaused: false,
  hasOnlyLoaded: false,
  wasOvertaken: false,
  loadingRuns: 0,
  wasStopped: false,
  lacksMemory: false,
  lacksRoom: false,
  isOverloaded: false,
  isRedirected: false,
  hasSessionEnded: false,
  hadSessionEnded: false,
  lacksDefaults: false,
  lacksTraces: false,
  hasSucceeded: true,
  isOutcomeTooLarge: false,
  hasPages: false,
  hasWrites: true,
  canCommit: true,
  canAppend: true,
  isLarge: false,
  isCurrent: false,
  readsHotKey: false,
  writesGroupKey: false,
  writesReservedKey: false
}

const failed = { hasSucceeded: false }
const abandoned = { ...failed, isRedirected: true }
const loggedOut = { ...failed, hasSessionEnded: true }
const tooLarge = { ...failed, isOutcomeTooLarge: true }
const loaded = { hasPaused: true, hasOnlyLoaded: true }
const overtaken = { ...loaded, wasOvertaken: true }
const contended = { readsHotKey: true, writesGroupKey: true, writesReservedKey: true }

const rows: { readonly [P in Path]: ReadonlyArray<readonly [string, Partial<Facts>, Steps[P]]> } = {
  serial: [
    ["a success", {}, "Append"],
    ["a success on hot keys", { readsHotKey: true, writesGroupKey: true }, "Append"],
    ["a failure, whatever it wrote", { ...failed, ...contended, canAppend: false }, "Append"],
    ["a write of a reserved key", { writesReservedKey: true }, "Yield"],
    ["a success after a pause", { hasPaused: true }, "Append"],
    ["a write of a reserved key after a pause", { ...contended, hasPaused: true }, "LeaveSerial"],
    ["such a write after a load", { ...contended, ...loaded }, "Yield"],
    ["a success after a load", loaded, "Append"],
    ["writes that no serial entry takes", { ...contended, canAppend: false }, "LeaveSerial"],
    ["a success that was overtaken while it loaded", overtaken, "RunFromCache"],
    ["a run that was stopped", { ...overtaken, ...failed, wasStopped: true }, "TakeTurn"],
    ["a failure that was overtaken", { ...overtaken, ...failed }, "RunFromCache"],
    ["the second such run", { ...overtaken, loadingRuns: 1 }, "LeaveSerial"],
    ["such a run that no serial entry takes", { ...overtaken, canAppend: false }, "LeaveSerial"],
    ["a redirect", { ...abandoned, ...overtaken }, "LeaveSerial"],
    ["an ended session", loggedOut, "LeaveSerial"],
    ["a lack of room", { ...failed, lacksRoom: true }, "LeaveSerial"],
    ["missing defaults", { lacksDefaults: true }, "LeaveSerial"],
    ["an unrun write", { lacksTraces: true }, "LeaveSerial"],
    ["an outcome that is too large", tooLarge, "LeaveSerial"]
  ],
  optimistic: [
    ["a success", {}, "Commit"],
    ["a success with pages", { hasPages: true }, "Commit"],
    ["a large success", { isLarge: true, canAppend: false }, "Commit"],
    ["a run that was stopped", { ...abandoned, wasStopped: true, lacksMemory: true }, "JoinGroup"],
    ["a lack of memory", { ...abandoned, isOverloaded: true, lacksMemory: true }, "AwaitMemory"],
    ["another overload", { ...abandoned, isOverloaded: true }, "ReportOverload"],
    ["a lack of room", { ...failed, lacksRoom: true }, "ReportFull"],
    ["a redirect", { ...abandoned, lacksDefaults: true }, "Redirect"],
    ["an ended session", { ...loggedOut, lacksDefaults: true }, "CatchUp"],
    ["an ended session, again", { ...loggedOut, hadSessionEnded: true }, "RejectSession"],
    ["a session that only seemed ended", { hadSessionEnded: true }, "Commit"],
    ["missing defaults", { ...tooLarge, hasPages: true, lacksDefaults: true }, "StoreDefaults"],
    ["an unrun write", { lacksTraces: true, writesGroupKey: true }, "TraceWrites"],
    ["an outcome with too long pages", { ...tooLarge, hasPages: true }, "ShortenPages"],
    ["another outcome that is too large", tooLarge, "CommitOutcomeIfCurrent"],
    ["a read of a hot key", contended, "TakeTurn"],
    ["a write of a group's key", { writesGroupKey: true, writesReservedKey: true }, "JoinGroup"],
    ["a write of a reserved key", { writesReservedKey: true }, "YieldAndCommit"],
    ["a write of a missing collection", { ...contended, canCommit: false }, "CreateCollections"],
    ["a read of one", { canCommit: false, hasWrites: false }, "CommitOutcomeIfCurrent"],
    ["a failure", { ...failed, ...contended }, "CommitOutcomeIfCurrent"],
    ["a failure on a current state", { ...failed, isCurrent: true }, "CommitOutcome"]
  ],
  group: [
    ["an unrun write", { lacksTraces: true }, "RunAlone"],
    ["a success", { readsHotKey: true, writesGroupKey: true }, "CommitWithGroup"],
    ["a failure", failed, "RunAlone"],
    ["a write of a missing collection", { canCommit: false }, "RunAlone"],
    ["a write of a reserved key", { writesReservedKey: true }, "RunAlone"],
    ["a large success", { isLarge: true }, "RunAlone"]
  ]
}

for (const path of ["serial", "optimistic", "group"] as const)
  describe(`[FN2] [FN60] on the ${path} path`, () => {
    for (const [name, facts, step] of rows[path])
      it(`${name} leads to ${step}`, () =>
        assert.equal(decide(path, { ...ordinary, ...facts }), step))
  })
