-- Leads wrk to an address without a name server, and prints its result in the words of h2load.
local resolve = wrk.resolve
function wrk.resolve(_, port) resolve(os.getenv("PROXY"), port) end
function done(all, latency)
  local e = all.errors
  print(("finished in %fs, %d succeeded, %d failed, %d bytes, p99 %d"):format(all.duration / 1e6, all.requests,
    e.connect + e.read + e.write + e.status + e.timeout, all.bytes, latency:percentile(99)))
end
