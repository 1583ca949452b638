#!/usr/bin/env node
await import("../cli/src/bin.ts")
