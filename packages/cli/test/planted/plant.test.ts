import { assert, it } from "@effect/vitest"
import { bugs } from "./bugs.ts"
import { textsOf } from "./plant.ts"

it.each(bugs)("the patches of $name match their example", (bug) => assert.isNotEmpty(textsOf(bug)))
