# An override file for the one deployment that upgrades the database.
services:
  db:
    image: !reset null
    build:
      context: upgrade
      args: {OLD: "17", NEW: "18"}
      # An outdated minor release of the new version may fail to read the old data.
      pull: true
    # From version 18, the official image expects the volume here.
    volumes: !override ["data:/var/lib/postgresql"]
    healthcheck:
      start_period: 2h
