/** The services for jobs and workflows that the page may call, each as a route. */
import {
  DescribeRun,
  ListJobs,
  ListRuns,
  ListSchedules,
  SteerJobs,
  SteerMessage,
  SteerQueue,
  SteerRun,
  SteerSchedule
} from "@distri/features/admin/services/WorkflowServices"

export const reading = [ListRuns, DescribeRun, ListJobs, ListSchedules]

export const steering = [SteerRun, SteerMessage, SteerJobs, SteerQueue, SteerSchedule]

export type ReadingService = (typeof reading)[number]

export type SteeringService = (typeof steering)[number]
