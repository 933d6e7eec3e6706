-- Run by SYSLINUX: boots the cloud kernel if there is a virtio disk and every network card is virtio too.
local pci, syslinux = require "pci", require "syslinux"
local emulated = { ["8086:100e"] = true, ["8086:10d3"] = true, ["1022:2000"] = true }
local disk, card = false, false
for _, device in pairs(pci.getinfo()) do
  local id = string.format("%04x:%04x", device.vendor, device.product)
  disk = disk or id == "1af4:1001" or id == "1af4:1042"
  card = card or emulated[id]
end
local kernel = disk and not card and "cloud" or "generic"
syslinux.run_command(kernel .. " initrd=" .. kernel .. ".rd OPTIONS")
