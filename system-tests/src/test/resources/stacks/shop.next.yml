# The shop's next release: given after shop.yml.
services:
  web:
    environment:
      RELEASE: two
