// Loaded into a broker with --require. The parent process sets the broker's clock and runs the background jobs that are then due.
if (require('node:worker_threads').isMainThread) {
  const [realNow, realSet, realClear] = [Date.now, setTimeout, clearTimeout]
  const jobs = new Map()
  let offset = Number(process.env.PORTOLAN_TEST_START_MS) - realNow()
  let onScheduled = () => undefined
  Date.now = () => realNow() + offset
  // The callback of runPeriodically is named tick.
  globalThis.setTimeout = Object.assign((run, ms, ...rest) => {
    if (run.name !== 'tick') return realSet(run, ms, ...rest)
    const timer = realSet(() => undefined, 2 ** 30)
    jobs.set(timer, { run, due: Date.now() + ms })
    onScheduled()
    return timer
  }, realSet)
  globalThis.clearTimeout = (timer) => {
    jobs.delete(timer)
    realClear(timer)
  }
  process.on('message', async ({ time, runsJobs }) => {
    offset = time - realNow()
    for (const [timer, { run, due }] of runsJobs ? [...jobs] : []) {
      if (due > time) continue
      clearTimeout(timer)
      await new Promise((done) => {
        onScheduled = done
        run()
      })
    }
    process.send(jobs.size)
  })
  process.channel.unref()
}
