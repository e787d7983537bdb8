-- A script for wrk, which repeats the requests in the file $REQUESTS. Each line has METHOD, PATH and BODY, separated by tabs.
-- $TOKEN is optional.
local requests, last = {}, 0

function init()
  wrk.headers["X-Consul-Token"] = os.getenv("TOKEN")
  for line in io.lines(os.getenv("REQUESTS")) do
    local method, path, body = line:match("^([^\t]*)\t([^\t]*)\t(.*)$")
    table.insert(requests, wrk.format(method, path, nil, body ~= "" and body or nil))
  end
end

function request()
  last = last % #requests + 1
  return requests[last]
end

function done(summary, latency)
  local errors = summary.errors
  print(string.format('{"count":%d,"seconds":%f,"p50Ms":%f,"p99Ms":%f,"bytes":%d,"errors":%d}',
    summary.requests, summary.duration / 1e6, latency:percentile(50) / 1e3, latency:percentile(99) / 1e3, summary.bytes,
    errors.connect + errors.read + errors.write + errors.status + errors.timeout))
end
