export type { Child, ChildEnd, ChildRequest, SignalName } from "./child.ts";
export type * from "./platform.ts";
export {
  Metrics,
  METRICS_INTERVAL_MS,
  intervalTimestamp,
  standardDeviation,
  noMeter,
  timeCall,
  timed,
  type Timing,
} from "./metrics/metrics.ts";
export type {
  Aggregate,
  DeclaredMetric,
  Gauge,
  Labels,
  MetricsInterval,
  Measurement,
  Meter,
  MetricsNaming,
  SampleAggregate,
} from "./metrics/metrics.ts";
export { processText, PROMETHEUS_TYPE, prometheusText } from "./metrics/prometheus-text.ts";
export { listLogFiles, openLogFile, type LogFile, type LogFileSettings } from "./log/log-file.ts";
export { lineLogger, noLogger, parseLogLevel } from "./log/logger.ts";
export type {
  LineLogger,
  LineLoggerOptions,
  LogFields,
  Logger,
  LogLevel,
  LogSink,
} from "./log/logger.ts";
export { secondsTimestamp } from "./log/log-timestamp.ts";
export { Deadline } from "./deadline.ts";
export {
  deadlineExceeded,
  deadlineSignal,
  ioTimeout,
  type DeadlineSignal,
} from "./deadline-signal.ts";
export { parseSecretFile, verifiedText, withChecksum } from "./checksummed-json.ts";
export { DISK_DEADLINE_MS, withDiskDeadlines, withoutDiskDeadlines } from "./disk-deadlines.ts";
export { collectBytes } from "./collect-bytes.ts";
export { isTooLarge, isUnreadable, readReplaceable } from "./unreadable-files.ts";
export { trackDisk } from "./tracked-disk.ts";
export { DisposableScope } from "./disposable-scope.ts";
export {
  AGE_MAGIC,
  agePublicKeyOf,
  createAgeSecretKey,
  decryptAge,
  encryptAge,
  isAgePublicKey,
  NoAgeKeyError,
} from "./age.ts";
export { convertOnThreads } from "./convert-on-threads.ts";
export { replaceWithSlices, slicesOfFile } from "./file-slices.ts";
export { drained } from "./drained.ts";
export { writeInPieces } from "./write-in-pieces.ts";
export { overlayDisk } from "./overlay-disk.ts";
export {
  dockerHostOf,
  isSearchedInPath,
  makeParentDirectory,
  nullDevice,
  shellCommand,
  systemShellCommand,
  temporaryPath,
  temporaryScript,
  withJoinedOutput,
} from "./os-conventions.ts";
export { answersPing } from "./ping.ts";
export { OutputTail } from "./output-tail.ts";
export { clientMessageOf, hostPort } from "./go-errors.ts";
export { LinkedQueue } from "./linked-queue.ts";
export { SizedCache } from "./sized-cache.ts";
export { paced, runInBatches } from "./long-loops.ts";
export { readFairly } from "./fair-reading.ts";
export { pauseReading, readInSlices, readThrough, resumeReading } from "./pause-reading.ts";
export { followQuery } from "./follow-query.ts";
export { hashableKeyOf } from "./hashable-key.ts";
export {
  attemptAll,
  connectInTurn,
  firstSuccess,
  LONG_STAGGER_MS,
  STAGGER_MS,
} from "./staggered-attempts.ts";
export { OrderedFailover } from "./ordered-failover.ts";
export { KeyedQueue } from "./keyed-queue.ts";
export { SavedFile } from "./saved-file.ts";
export { SerialQueue, SerialQueues } from "./serial-queue.ts";
export {
  afterRunningFor,
  alignedDelayMs,
  backoffMs,
  every,
  everyAligned,
  onThreads,
  pause,
  waitAtMost,
} from "./timers.ts";
export { authorityBlocks, certificateBlocks, normalizePrivateKey } from "./node/pem.ts";
export { largestOf } from "./largest-of.ts";
export { RepeatLimit } from "./log/repeat-limit.ts";
export { clientOfToken, PRIORITIES, type Job, type Priority, type Scheduler } from "./scheduler.ts";
export {
  attachParser,
  disableParserPool,
  interceptPush,
  protectSession,
} from "./node/internals.ts";
export { confirmEnd, resetConnection } from "./node/connection-reset.ts";
