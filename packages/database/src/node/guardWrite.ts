/** For a package that makes a caller's write in another fiber: the checks that a `Database` makes (FN13, AC8). */
export { guardWrite, Isolation } from "@distri/rpc/calls/isolation"
export { mayWrite } from "./gatedDatabase.ts"
