import { DistriProvider, useLive, useMutation } from "distri/react"
import { Greet, Visits } from "./api.ts"

export const App = ({ token }: { token?: string }) => (
  <DistriProvider token={token}>
    <Counter name="Earth" />
  </DistriProvider>
)

const Counter = ({ name }: { name: string }) => {
  const visits = useLive(Visits, { name })
  const greet = useMutation(Greet, {
    optimistic: (_, update) =>
      update(Visits, (count, payload) => (payload.name === name ? count + 1 : count))
  })
  if (visits.status === "failure") return <p>{visits.error.message}</p>
  return <button onClick={() => greet.mutate({ name })}>{visits.value ?? "…"}</button>
}
