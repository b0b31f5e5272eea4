# In the repository's root: docker build -t bank -f docs/recipes/Dockerfile .
FROM golang:1.27 AS build
COPY . /src
RUN cd /src && CGO_ENABLED=0 go build -o /cluster ./impl/cmd/cluster && mkdir /empty

FROM scratch
COPY --from=build /cluster /cluster
COPY --from=build --chown=65532:65532 /empty /var/lib/bank
USER 65532:65532
ENTRYPOINT ["/cluster"]
