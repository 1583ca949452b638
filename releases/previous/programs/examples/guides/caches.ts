import { PersistenceDistri, Service } from "distri"
import { App } from "distri/app"
import { Effect, Layer, Schema } from "effect"
import { Persistable, PersistedCache } from "effect/persistence"

export class Weather extends Service.make("Weather", {
  payload: Schema.String,
  success: Schema.String
}) {}

const fetchForecast = (city: string) => Effect.succeed(`Rain in ${city}`)

class Forecast extends Persistable.Class<{ payload: { city: string } }>()("Forecast", {
  primaryKey: ({ city }) => city,
  success: Schema.String
}) {}

const makeWeather = Effect.gen(function* () {
  const cache = yield* PersistedCache.make(({ city }: Forecast) => fetchForecast(city), {
    storeId: "forecasts",
    timeToLive: () => "1 hour"
  })
  return Weather.toLayer((city) => Effect.orDie(cache.get(new Forecast({ city }))))
})

export const app = App.make({
  name: "weather",
  api: [Weather],
  handlers: [Layer.unwrap(makeWeather)],
  provide: [PersistenceDistri.layer()]
})
