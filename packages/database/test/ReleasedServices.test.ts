import { assert, it } from "@effect/vitest"
import { DatabaseServices } from "../src/node/DatabaseServices.ts"
import * as Fingerprint from "@distri/rpc/service/Fingerprint"

/** Nodes and clients of earlier releases refuse a service whose fingerprint has changed. */
const released = {
  CreateCollection: "2e81c125005aaf6bcb2683e1",
  DeleteCollection: "f1b70771005aaf6bcb2683e1",
  AddDocument: "20114ed726e1aa4ccb2683e1",
  UpdateDocument: "20114ed726e1aa4ccb2683e1",
  DeleteDocument: "20114ed7dd239a29cb2683e1",
  OpenSession: "025d05b519a653b4cb2683e1",
  Execute: "20114ed733a7fdb7cb2683e1",
  ExecuteAll: "13f21496c25f5cd5cb2683e1",
  ReadCollection: "20114ed720114ed7244d7971",
  GetDocument: "e62ee47a20114ed7244d7971",
  "distri/GetDocuments": "08818d8f20114ed7244d7971",
  CountDocuments: "20114ed72409ee82244d7971",
  ExplainQuery: "20114ed72eac7b84244d7971",
  "distri/DescribeCollection": "f1b7077133f3ac331a00fbb2",
  Watch: "20114ed720114ed73b84bc3b"
}

it.each(Object.entries(released))("%s keeps its fingerprint", (name, fingerprint) => {
  assert.strictEqual(Fingerprint.of(DatabaseServices.requests.get(name)!), fingerprint)
})
