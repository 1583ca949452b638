/** Each call that follows a comment has one slip, and the comment is a part of its error. */
import { Queue } from "@distri/cluster"
import { Mutation, Query, Topic, User } from "@distri/core"
import { Context, Effect, Layer, Schema } from "effect"
import { HttpClient, HttpRouter, HttpServerResponse } from "effect/http"
import { RpcMiddleware } from "effect/rpc"
import { App } from "../../src/index.ts"

class Mails extends Queue.make("mails", Schema.String) {}
class Greeting extends Context.Service<Greeting, string>()("Greeting") {}
class Audit extends RpcMiddleware.Service<Audit>()("Audit") {}
class Send extends Mutation.make("Send", { payload: Schema.String }) {}
class Count extends Query.make("Count", { success: Schema.Int }) {}
class Audited extends Query.make("Audited", { middleware: [Audit] }) {}
class AddDocument extends Mutation.make("AddDocument", { payload: Schema.String }) {}
class Sent extends Topic.make("Sent", Schema.String) {}
class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

const send = Send.toLayer(() => Effect.asVoid(Greeting))
const count = Count.toLayer(() => Effect.succeed(0))
const writing = Count.toLayer(() => Effect.as(Sent.publish("a"), 0))
const mine = Count.toLayer(() => Effect.as(Me, 0))
const audited = Audited.toLayer(() => Effect.void)
const add = AddDocument.toLayer(() => Effect.void)
const mailer = Mails.consume(() => Effect.void)
const greeter = Mails.consume(() => Greeting)
const fetcher = Mails.consume((url) => HttpClient.get(url))
const route = HttpRouter.add("GET", "/", Effect.map(Greeting, HttpServerResponse.text))
const provide = [Layer.succeed(Greeting, "Hello")]

declare const broken: any

App.make({ api: [Count], handlers: [count] })
const listed = [count, Layer.empty]
App.make({ api: [Count], handlers: listed })
App.make({ api: [Count, Send], handlers: [{ count, broken }], workers: [broken] })
App.make({ api: { Count, broken }, handlers: [count, broken] })
App.make({ api: { Count, Send }, handlers: [count, send], provide })
App.make({ api: { Count }, handlers: [{ count }], workers: [greeter], routes: route, provide })
App.make({
  api: [Count, Send],
  handlers: [Layer.merge(send, count)],
  provide: [Layer.succeed(Greeting, "Hello")],
  gateway: { authorize: (user) => user.id === "ada" }
})

App.make({
  api: [Count, Send],
  // Send has no handler; add Send.toLayer(...) to handlers
  handlers: [count]
})
App.make({
  // AddDocument is the name of a built-in service
  api: [Count, AddDocument],
  handlers: [count, add]
})
App.make({
  // Send has a handler, and is not listed
  api: { Count },
  handlers: [count, send],
  provide
})
App.make({
  api: [Count],
  // a job, consumer or workflow belongs in workers
  handlers: [count, mailer]
})
App.make({
  api: [Send],
  // something in handlers needs Greeting; add its layer to provide
  handlers: [send]
})
App.make({
  api: [Count],
  handlers: [count],
  // something in workers needs HttpClient; add its layer to provide
  workers: [fetcher]
})
App.make({
  api: [Count],
  // a query only reads, and only by db
  handlers: [{ writing }]
})
App.make({
  api: [Count],
  // something in handlers reads the user Me, and has none
  handlers: [mine]
})
App.make({
  api: [Audited],
  // the middleware Audit has no layer
  handlers: [audited]
})
App.make({
  api: [],
  handlers: [],
  // something in workers needs Greeting
  workers: [greeter]
})
App.make({
  api: [],
  handlers: [],
  // something in workers needs the runner
  workers: [mailer],
  work: false
})
App.make({
  api: [],
  handlers: [],
  // something in routes needs Greeting
  routes: route
})
App.make({
  api: [],
  handlers: [],
  // 'worker' does not exist
  worker: [mailer]
})
