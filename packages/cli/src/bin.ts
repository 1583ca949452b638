#!/usr/bin/env node
/** The entry point of the `distri` command. */
import { distri } from "./Distri.ts"
import * as Program from "./Program.ts"

Program.run(distri)
