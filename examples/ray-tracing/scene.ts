/** What the picture shows, and the vectors that describe it. */
export interface Vector {
  readonly x: number
  readonly y: number
  readonly z: number
}

/** A point, a direction, or a colour. */
export const vector = (x: number, y: number, z: number): Vector => ({ x, y, z })
export const dot = (a: Vector, b: Vector) => a.x * b.x + a.y * b.y + a.z * b.z
export const scale = (a: Vector, by: number) => vector(a.x * by, a.y * by, a.z * by)
export const multiply = (a: Vector, b: Vector) => vector(a.x * b.x, a.y * b.y, a.z * b.z)
export const unit = (a: Vector) => scale(a, 1 / Math.sqrt(dot(a, a)))
export const add = (a: Vector, b: Vector, times = 1) =>
  vector(a.x + b.x * times, a.y + b.y * times, a.z + b.z * times)

type Material = "glass" | "matte" | "metal" | "paint"

/** A sphere that rests on the floor. */
const ball = (x: number, z: number, radius: number, material: Material, colour: Vector) => ({
  centre: vector(x, radius, z),
  radius,
  material,
  colour
})
export type Sphere = ReturnType<typeof ball>

export const camera = vector(0, 2.2, -8)
export const sun = {
  direction: unit(vector(-1, 0.9, -0.5)),
  radius: 0.15,
  colour: vector(1.1, 0.9, 0.65)
}
export const sky = ({ y }: Vector) =>
  add(vector(0.8, 0.75, 0.72), vector(-0.7, -0.5, -0.15), Math.sqrt(Math.max(y, 0)))

export const floor: Sphere = {
  centre: vector(0, -1000, 0),
  radius: 1000,
  material: "matte",
  colour: vector(0.7, 0.68, 0.66)
}
export const spheres = [
  floor,
  ball(0, 0, 1, "glass", vector(0.97, 1, 1)),
  ball(-2.2, 1, 1, "paint", vector(0.75, 0.05, 0.04)),
  ball(2.2, 0.8, 1, "metal", vector(0.95, 0.7, 0.3)),
  ball(0.9, 5, 1.4, "metal", vector(0.85, 0.88, 0.9)),
  ball(-1.2, -1.7, 0.35, "paint", vector(0.03, 0.2, 0.75)),
  ball(-2.4, -1.1, 0.4, "metal", vector(0.9, 0.9, 0.9)),
  ball(0.9, -2, 0.3, "paint", vector(0.9, 0.45, 0.02)),
  ball(2, -1.5, 0.4, "paint", vector(0.02, 0.45, 0.3))
]
