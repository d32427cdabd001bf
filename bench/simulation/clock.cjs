// Preloaded into the broker. The parent sets its clock, and runs the background jobs that are due.
if (process.send && require('node:worker_threads').isMainThread) {
  let now = Number(process.env.SIM_NOW)
  let finished
  const [real, jobs] = [setTimeout, new Map()]
  Date.now = () => now
  globalThis.setTimeout = Object.assign((run, ms, ...rest) => {
    if (run.name !== 'tick') return real(run, ms, ...rest)
    jobs.set(run, now + ms)
    finished?.()
    return real(() => {}, 0)
  }, real)
  process.on('message', async (message) => {
    now = message.now
    for (const [run, due] of message.jobs ? [...jobs] : [])
      if (due <= now)
        await new Promise((resolve) => {
          finished = resolve
          run()
        })
    process.send('done')
  })
  process.on('disconnect', () => process.exit())
}
