/** Apart from `Instruments.ts`, which only a node needs. */

/** The upper bounds of the duration buckets, in seconds. OpenTelemetry's defaults only start at 5 ms. */
export const boundaries = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
  25
]
